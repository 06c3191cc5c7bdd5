// An application may serve the page at any path, also behind a proxy that changes it.
const home = location.origin + location.pathname.replace(/\/?$/, '/');

// Polls one JSON route, one request at a time, and keeps its last response. The path is null while no view needs the data.
class Feed {
  static lateMs = 5000;
  data = null;
  // 'signed-out', 'missing' or 'silent' if the last request has failed.
  failure = null;
  #options;
  #path = null;
  #request = null;
  #timer = null;
  #receivedAt = 0;

  constructor(options) {
    this.#options = { timeoutMs: 15000, ...options };
  }

  get ageMs() {
    return Date.now() - this.#receivedAt;
  }

  // A frozen process accepts requests but does not respond, so a late response counts as well.
  get isStale() {
    const isLate = this.#request !== null && Date.now() - this.#request.sentAt > Feed.lateMs;
    const wasPaused = this.ageMs > this.#options.pauseMs() + 3 * Feed.lateMs;
    return this.data !== null && (this.failure !== null || isLate || (wasPaused && !this.#options.runsHidden));
  }

  poll() {
    const path = this.#options.path();
    if (path === null) return;
    if (path !== this.#path) this.#reset(path);
    const isWanted = !document.hidden || this.#options.runsHidden || this.data === null;
    if (isWanted && !this.#request && !this.#timer) this.#load();
  }

  #reset(path) {
    clearTimeout(this.#timer);
    this.#path = path;
    this.data = this.failure = this.#request = this.#timer = null;
  }

  async #load() {
    const request = this.#request = { sentAt: Date.now() };
    const { data, failure = null } = await this.#fetch().catch(() => ({ failure: 'silent' }));
    // The visitor has opened another view meanwhile.
    if (request !== this.#request) return;
    this.#request = null;
    this.failure = failure;
    this.#timer = setTimeout(() => {
      this.#timer = null;
      this.poll();
    }, Math.max(this.#options.pauseMs(), document.hidden ? 5000 : 0));
    if (data) this.#receivedAt = Date.now();
    // The server shares one survey among the requests of a moment.
    const isRepeated = data?.clockMs > 0 && data.clockMs === this.data?.clockMs;
    if (data && !isRepeated) {
      this.data = data;
      this.#options.onData?.(data);
    }
    render();
  }

  async #fetch() {
    const response = await fetch(home + this.#path, { signal: AbortSignal.timeout(this.#options.timeoutMs), redirect: 'manual' });
    if (response.ok) return { data: await response.json() };
    if (response.type === 'opaqueredirect' || [401, 403].includes(response.status)) return { failure: 'signed-out' };
    return { failure: response.status === 404 ? 'missing' : 'silent' };
  }
}
