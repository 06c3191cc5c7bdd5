using Quorleans.Providers.Indexes;

namespace Quorleans.Providers;

/// <summary>
/// Selects states from an index, in the index's order. <c>index.Query()</c> begins one, and <see cref="GrainStates.QueryAsync"/> and
/// <see cref="GrainStates.CountAsync"/> run it. Immutable.
/// </summary>
public class GrainQuery<TState>
{
    internal GrainQuery(GrainIndex index, EntryRange range)
    {
        Index = index;
        Range = range;
    }

    internal GrainIndex Index { get; }

    internal EntryRange Range { get; }
}

/// <summary>A query that can take a condition on the next part of the index's values.</summary>
/// <typeparam name="TPart">The type of that part.</typeparam>
/// <typeparam name="TNext">The query for the parts after it.</typeparam>
public sealed class GrainQuery<TState, TPart, TNext> : GrainQuery<TState>
{
    private readonly Func<EntryRange, TNext> _createNext;

    internal GrainQuery(GrainIndex index, EntryRange range, Func<EntryRange, TNext> createNext)
        : base(index, range) => _createNext = createNext;

    /// <summary>The encoded parts that are given so far.</summary>
    internal string Prefix => Range.From;

    /// <summary>Selects the states whose next part has a value.</summary>
    /// <param name="value">The value. Text is compared exactly. Null selects the tuples that have null there.</param>
    /// <exception cref="ArgumentNullException">The value is null, and the index has no tuples.</exception>
    public TNext With(TPart value)
    {
        bool isPartOfTuple = Index.Layout.IsTuple && Index is not GrainIndex<TState, TPart>;
        if (!isPartOfTuple) ArgumentNullException.ThrowIfNull(value);
        return _createNext(Index.Layout.EqualTo(Prefix, value));
    }

    /// <summary>Selects the states whose next part is in a range. Any bound excludes null.</summary>
    /// <param name="range">The range. <c>From</c> is the lowest value, also in a descending index.</param>
    /// <exception cref="ArgumentException">A bound is a text of more than 256 bytes.</exception>
    public GrainQuery<TState> WithRange(GrainIndexRange<TPart> range)
    {
        ArgumentNullException.ThrowIfNull(range);
        return new GrainQuery<TState>(Index, Index.Layout.Within(Prefix, range));
    }
}
