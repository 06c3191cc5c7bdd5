using System.Globalization;
using System.Text.RegularExpressions;

namespace Quorleans.Client;

/// <summary>Reads a past time as people type it.</summary>
internal static partial class TypedTime
{
    /// <summary>The forms, for help and errors.</summary>
    public const string Forms = "14:05, \"yesterday 2:05 PM\", \"10m ago\", \"2026-12-24 14:05:30\" or 2026-12-24T13:05:30Z";

    private static readonly string[] Clocks = ["H:mm", "H:mm:ss", "H:mm:ss.FFFFFFF", "htt", "h:mmtt", "h:mm:sstt", "h:mm:ss.FFFFFFFtt"];
    private static readonly string[] Dates =
        ["yyyy-MM-dd", .. Clocks.SelectMany(static clock => (string[])[$"yyyy-MM-dd'T'{clock}", $"yyyy-MM-dd {clock}"])];
    private static readonly (string Word, string Unit)[] Words =
        [("second", "s"), ("sec", "s"), ("minute", "m"), ("min", "m"), ("hour", "h"), ("day", "d")];

    /// <summary>Reads a time. Without a zone it is local, and without a date it is the last such time.</summary>
    /// <exception cref="ClientException">It is no time, or a local one that a change of the clocks skips or repeats.</exception>
    public static DateTimeOffset Parse(string text, TimeProvider time)
    {
        (text, DateTimeOffset now) = (text.Trim(), time.GetUtcNow());
        if (text.EndsWith("ago", StringComparison.OrdinalIgnoreCase)) return now - Duration.Parse(Shorten(text[..^"ago".Length]));

        (string rest, TimeSpan? offset) = SplitZone(text);
        rest = SpaceBeforeHalfOfDay().Replace(Fraction().Replace(rest, ".$1"), "");
        if (DateTime.TryParseExact(rest, Dates, CultureInfo.InvariantCulture, DateTimeStyles.None, out DateTime date) && date.Year > 1970)
            return Place(date);
        Match day = Day().Match(rest);
        if (!TimeOnly.TryParseExact(rest[day.Length..], Clocks, CultureInfo.InvariantCulture, DateTimeStyles.None, out TimeOnly clock))
            throw ClientException.Usage($"'{text}' is not a time; write {Forms}");
        DateTime here = now.ToOffset(offset ?? time.LocalTimeZone.GetUtcOffset(now)).DateTime, today = here.Date + clock.ToTimeSpan();
        bool isYesterday = day.Success ? day.Groups[1].Success : today > here;
        return Place(isYesterday ? today.AddDays(-1) : today);

        DateTimeOffset Place(DateTime local) =>
            offset is null && (time.LocalTimeZone.IsAmbiguousTime(local) || time.LocalTimeZone.IsInvalidTime(local))
                ? throw ClientException.Usage($"the clocks of this time zone were changed at '{text}'; add an offset, such as +01:00 or Z")
                : new DateTimeOffset(local, offset ?? time.LocalTimeZone.GetUtcOffset(local));
    }

    // .NET reads seven decimals. Go, Docker and `date -Ins` print nine, the last after a comma.
    [GeneratedRegex("[.,]([0-9]{1,7})[0-9]*")]
    private static partial Regex Fraction();

    [GeneratedRegex(@"\s+(?=[AaPp][Mm]$)")]
    private static partial Regex SpaceBeforeHalfOfDay();

    [GeneratedRegex(@"^(?:today|(yesterday)),?\s+(?:at\s+)?", RegexOptions.IgnoreCase | RegexOptions.CultureInvariant)]
    private static partial Regex Day();

    private static string Shorten(string duration)
    {
        duration = duration.Replace(" ", "", StringComparison.Ordinal).ToLowerInvariant();
        foreach ((string word, string unit) in Words)
            if (duration.TrimEnd('s').EndsWith(word, StringComparison.Ordinal)) return duration.TrimEnd('s')[..^word.Length] + unit;
        return duration;
    }

    private static (string Time, TimeSpan? Offset) SplitZone(string text)
    {
        foreach (string utc in (string[])["UTC", "Z"])
            if (text.EndsWith(utc, StringComparison.OrdinalIgnoreCase)) return (text[..^utc.Length].TrimEnd(), TimeSpan.Zero);
        int sign = text.LastIndexOfAny(['+', '-']);
        return sign > text.IndexOf(':', StringComparison.Ordinal) && text.Contains(':', StringComparison.Ordinal)
            && TimeSpan.TryParseExact(text.AsSpan(sign + 1), [@"hh\:mm", "hhmm", "hh"], CultureInfo.InvariantCulture, out TimeSpan offset)
            && offset.TotalHours <= 14
                ? (text[..sign].TrimEnd(), text[sign] == '-' ? -offset : offset)
                : (text, null);
    }
}
