namespace Quorleans.Providers;

/// <summary>A range of an index's values. A bound that is not set, or is null, does not limit it.</summary>
/// <typeparam name="TValue">The type of the values.</typeparam>
public sealed class GrainIndexRange<TValue>
{
    /// <summary>The lowest value, inclusive.</summary>
    public TValue? From { get; init => (field, Lowest) = (value, value); }

    /// <summary>The end, exclusive.</summary>
    public TValue? To { get; init => (field, End) = (value, value); }

    /// <summary>The highest value, inclusive.</summary>
    public TValue? Through { get; init => (field, Highest) = (value, value); }

    // The default of a value type is a valid bound, so the properties cannot show whether they were set.
    internal object? Lowest { get; private init; }

    internal object? End { get; private init; }

    internal object? Highest { get; private init; }
}
