using Quorleans.Providers.Indexes;

namespace Quorleans.Providers;

/// <summary>Builds queries of indexes. The type of a query lists the parts that remain, so the compiler checks each condition.</summary>
public static class GrainQueryExtensions
{
    /// <summary>Begins a query, which selects all values of the index.</summary>
    public static GrainQuery<TState, TValue, GrainQuery<TState>> Query<TState, TValue>(this GrainIndex<TState, TValue> index)
    {
        ArgumentNullException.ThrowIfNull(index);
        return new(index, EntryRange.All, range => new(index, range));
    }

    /// <summary>Begins a query of an index with two parts. Add conditions in the order of the parts.</summary>
    public static GrainQuery<TState, T1, GrainQuery<TState, T2, GrainQuery<TState>>>
        Query<TState, T1, T2>(this GrainIndex<TState, (T1, T2)> index)
    {
        ArgumentNullException.ThrowIfNull(index);
        return new(index, EntryRange.All,
            first => new(index, first,
            second => new(index, second)));
    }

    /// <summary>Begins a query of an index with three parts. Add conditions in the order of the parts.</summary>
    public static GrainQuery<TState, T1, GrainQuery<TState, T2, GrainQuery<TState, T3, GrainQuery<TState>>>>
        Query<TState, T1, T2, T3>(this GrainIndex<TState, (T1, T2, T3)> index)
    {
        ArgumentNullException.ThrowIfNull(index);
        return new(index, EntryRange.All,
            first => new(index, first,
            second => new(index, second,
            third => new(index, third))));
    }

    /// <summary>Begins a query of an index with four parts. Add conditions in the order of the parts.</summary>
    public static GrainQuery<TState, T1, GrainQuery<TState, T2, GrainQuery<TState, T3, GrainQuery<TState, T4, GrainQuery<TState>>>>>
        Query<TState, T1, T2, T3, T4>(this GrainIndex<TState, (T1, T2, T3, T4)> index)
    {
        ArgumentNullException.ThrowIfNull(index);
        return new(index, EntryRange.All,
            first => new(index, first,
            second => new(index, second,
            third => new(index, third,
            fourth => new(index, fourth)))));
    }

    /// <summary>Begins a query of an index with five parts. Add conditions in the order of the parts.</summary>
    public static GrainQuery<TState, T1, GrainQuery<TState, T2, GrainQuery<TState, T3,
        GrainQuery<TState, T4, GrainQuery<TState, T5, GrainQuery<TState>>>>>>
        Query<TState, T1, T2, T3, T4, T5>(this GrainIndex<TState, (T1, T2, T3, T4, T5)> index)
    {
        ArgumentNullException.ThrowIfNull(index);
        return new(index, EntryRange.All,
            first => new(index, first,
            second => new(index, second,
            third => new(index, third,
            fourth => new(index, fourth,
            fifth => new(index, fifth))))));
    }

    /// <summary>Selects the states whose next part is a text that begins with a prefix.</summary>
    /// <typeparam name="TText"><see cref="string"/>, which may be nullable.</typeparam>
    /// <param name="prefix">The prefix, which is case-sensitive. An empty one selects every text, but not null.</param>
    /// <exception cref="ArgumentException">The prefix is null, or has more than 256 bytes.</exception>
    public static GrainQuery<TState> WithPrefix<TState, TText, TNext>(this GrainQuery<TState, TText, TNext> query, string prefix)
        where TText : IComparable<string>?
    {
        ArgumentNullException.ThrowIfNull(query);
        ArgumentNullException.ThrowIfNull(prefix);
        return new GrainQuery<TState>(query.Index, query.Index.Layout.StartingWith(query.Prefix, prefix));
    }
}
