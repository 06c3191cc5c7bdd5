namespace Quorleans.Client;

/// <summary>Shortens lists of numbers, such as shards and ports.</summary>
internal static class NumberRanges
{
    /// <summary>Sorts numbers and joins neighbours: <c>0-2, 7</c>.</summary>
    /// <param name="numbers">The numbers.</param>
    /// <param name="through">The text between the ends of a range.</param>
    public static IEnumerable<string> Of(IEnumerable<int> numbers, string through) =>
        // Consecutive numbers have the same distance from their positions in the sorted list.
        from number in numbers.Distinct().Order().Index()
        group number.Item by number.Item - number.Index into range
        select range.Count() == 1 ? $"{range.First()}" : $"{range.First()}{through}{range.Last()}";
}
