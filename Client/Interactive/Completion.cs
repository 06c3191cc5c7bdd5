namespace Quorleans.Client.Interactive;

/// <summary>The words that can replace the one before the cursor.</summary>
/// <param name="Words">The words, in the order in which they are listed.</param>
/// <param name="IsPartial">Whether there are further words.</param>
internal sealed record Completion(IReadOnlyList<string> Words, bool IsPartial = false)
{
    /// <summary>The most words that are listed.</summary>
    public const int WordsMax = 100;

    /// <summary>No word fits.</summary>
    public static Completion None { get; } = new([]);

    /// <summary>The position in the line at which the word begins.</summary>
    public int Start { get; init; }

    /// <summary>Selects the names with a prefix. Names with control characters cannot be shown in the line, and are left out.</summary>
    public static Completion Of(IEnumerable<string> names, string prefix)
    {
        string[] fitting = [.. names.Where(name => name.StartsWith(prefix, StringComparison.Ordinal)).Distinct().Take(WordsMax + 1)];
        string[] shown = [.. fitting.Where(IsPrintable).Order(StringComparer.Ordinal).Take(WordsMax)];
        return new Completion(shown, IsPartial: shown.Length < fitting.Length);
    }

    /// <summary>The escaped text with which all words begin; null if it is unknown.</summary>
    public string? FindCommonText()
    {
        if (IsPartial || Words.Count == 0) return null;
        string common = Words.Aggregate(static (a, b) => a[..a.AsSpan().CommonPrefixLength(b)]);
        if (common is [.., var last] && char.IsHighSurrogate(last)) common = common[..^1];
        bool isComplete = Words.Count == 1 && !common.EndsWith('/');
        return CommandLineSplitter.Escape(common) + (isComplete ? " " : "");
    }

    // U+FFFD stands for bytes that are not UTF-8.
    private static bool IsPrintable(string name) => !name.Any(static character =>
        char.IsControl(character) || character == '\uFFFD'
        || char.GetUnicodeCategory(character) == System.Globalization.UnicodeCategory.Format);
}
