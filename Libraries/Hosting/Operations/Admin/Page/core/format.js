// Numbers and times as text. An unknown value is a dash, never 0.
const dash = '–';
const orDash = format => value => isAbsent(value) ? dash : format(value);
const short = number => String(number >= 100 ? Math.round(number) : Number(number.toFixed(number >= 10 ? 1 : 2)));

function scaled(number, base, units) {
  let unit = 0;
  while (unit < units.length - 1 && number >= base ** (unit + 1)) unit++;
  return (short(number / base ** unit) + ' ' + units[unit]).trim();
}

const exact = orDash(number => Math.round(number).toLocaleString('en'));
const count = orDash(number => scaled(number, 1000, ['', 'k', 'M']));
const bytes = orDash(number => scaled(number, 1024, ['B', 'KiB', 'MiB', 'GiB', 'TiB']));
const micros = orDash(number => scaled(number, 1000, ['µs', 'ms', 's']));
const plural = (number, noun, nouns = noun + 's') => exact(number) + ' ' + (number === 1 ? noun : nouns);
const percent = share => (100 * Math.min(1, Math.max(0, share || 0))).toFixed(2) + '%';
const sentenceList = names => new Intl.ListFormat('en-GB').format(names);
const byName = (one, other) => one.localeCompare(other, 'en', { numeric: true });
const sum = numbers => numbers.some(isAbsent) ? null : numbers.reduce((total, number) => total + number, 0);

const duration = orDash(ms => {
  const seconds = Math.floor(ms / 1000), minutes = Math.floor(seconds / 60), hours = Math.floor(minutes / 60);
  if (ms < 1000) return Math.max(0, Math.round(ms)) + ' ms';
  if (ms < 10000) return Number((ms / 1000).toFixed(1)) + ' s';
  if (seconds < 120) return seconds + ' s';
  if (minutes < 60) return `${minutes} min ${seconds % 60} s`;
  return hours < 48 ? `${hours} h ${minutes % 60} min` : `${Math.floor(hours / 24)} d ${hours % 24} h`;
});

const timeOfDay = ms => new Date(ms).toTimeString().slice(0, 8);

// The visitor's local time, with the date unless it is today's.
function clock(ms) {
  const day = new Date(ms).toDateString();
  return day === new Date().toDateString() ? timeOfDay(ms) : day.slice(4, 10) + ' ' + timeOfDay(ms);
}
