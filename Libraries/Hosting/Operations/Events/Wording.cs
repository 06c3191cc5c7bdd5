using System.Globalization;
using static System.FormattableString;

namespace Quorleans.Hosting;

/// <summary>Parts of the sentences of events and verdicts.</summary>
internal static class Wording
{
    /// <summary>A duration, such as <c>1.2 s</c>.</summary>
    public static string Duration(long ms) => ms switch
    {
        < 1000 => Invariant($"{ms} ms"),
        < 10_000 => Invariant($"{ms / 1000.0:F1} s"),
        >= 120_000 and < 3_600_000 => Invariant($"{ms / 60_000} min {ms / 1000 % 60} s"),
        _ => BackupAlarms.Format(ms),
    };

    /// <summary>Names, such as <c>n1, n2 and n3</c>.</summary>
    public static string List(IReadOnlyList<string> names) =>
        names.Count <= 1 ? string.Concat(names) : $"{string.Join(", ", names.SkipLast(1))} and {names[^1]}";

    /// <summary>A time in UTC, with its date unless that is today's.</summary>
    public static string Time(long ms, long nowMs)
    {
        DateTimeOffset time = DateTimeOffset.FromUnixTimeMilliseconds(ms);
        bool isToday = time.Date == DateTimeOffset.FromUnixTimeMilliseconds(nowMs).Date;
        return time.ToString(isToday ? "HH:mm:ss 'UTC'" : "yyyy-MM-dd HH:mm:ss 'UTC'", CultureInfo.InvariantCulture);
    }
}
