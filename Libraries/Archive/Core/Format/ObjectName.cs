using System.Globalization;
using System.Text.RegularExpressions;

namespace Quorleans.Archive;

/// <summary>The name of an object, with the numbers in it. Numbers order the archive; dates of files and clocks never do.</summary>
/// <param name="Text">The name.</param>
/// <param name="First">Its first segment. For a base and its parts: the first segment that may have later changes.</param>
/// <param name="Last">A pack's last segment; otherwise equal to <paramref name="First"/>.</param>
internal sealed partial record ObjectName(string Text, long First, long Last)
{
    /// <summary>The folders of segments, of packs of segments, of bases, and of the parts of bases.</summary>
    public const string Segments = "log/", Packs = "pack/", Bases = "base/", Data = "data/";

    public bool IsSegment => Text.StartsWith(Segments, StringComparison.Ordinal);

    public static ObjectName OfSegment(long number) => new($"{Segments}{Digits(number)}", number, number);

    public static ObjectName OfPack(long first, long last) => new($"{Packs}{Digits(first)}-{Digits(last)}", first, last);

    /// <summary>Makes up the name of a new base.</summary>
    public static ObjectName OfBase(long first) => new($"{Bases}{Digits(first)}_{Guid.NewGuid().ToString("N")[..8]}", first, first);

    /// <summary>The name of a base's part.</summary>
    public static string OfPart(BaseInfo info, int position) => FormattableString.Invariant($"{info.Data}_{position}");

    /// <summary>The names of all parts of a base.</summary>
    public static IEnumerable<string> OfParts(BaseInfo info) => Enumerable.Range(0, info.Parts.Length).Select(i => OfPart(info, i));

    /// <summary>Reads a name; null if it is none of an archive's.</summary>
    public static ObjectName? Parse(string text) => Form().Match(text) is { Success: true, Groups: var groups }
        ? new(text, Number(groups["first"]), Number(groups["last"].Success ? groups["last"] : groups["first"]))
        : null;

    public bool Contains(long segment) => First <= segment && segment <= Last;

    /// <inheritdoc/>
    public override string ToString() => Text;

    private static string Digits(long number) => number.ToString("D12", CultureInfo.InvariantCulture);

    private static long Number(Group digits) => long.Parse(digits.ValueSpan, CultureInfo.InvariantCulture);

    [GeneratedRegex("^(log/(?<first>[0-9]{12})|pack/(?<first>[0-9]{12})-(?<last>[0-9]{12})"
        + "|base/(?<first>[0-9]{12})_[0-9a-f]{8}|data/(?<first>[0-9]{12})_[0-9a-f]{8}_[0-9]+)$")]
    private static partial Regex Form();
}
