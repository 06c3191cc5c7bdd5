namespace Quorleans;

/// <summary>Sorts names for people: by the text before a final number, and then by that number, so that n2 precedes n10.</summary>
/// <remarks>Replicated state and placements use the ordinal order, which all releases share. This order depends on no culture.</remarks>
internal sealed class NameOrder : IComparer<string>
{
    private const string Digits = "0123456789";

    public static NameOrder Instance { get; } = new();

    public int Compare(string? x, string? y)
    {
        int byText = x.AsSpan().TrimEnd(Digits).SequenceCompareTo(y.AsSpan().TrimEnd(Digits));
        if (byText != 0) return byText;
        int byDigitCount = x.AsSpan().Length.CompareTo(y.AsSpan().Length);
        return byDigitCount != 0 ? byDigitCount : string.CompareOrdinal(x, y);
    }
}
