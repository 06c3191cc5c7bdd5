using System.ComponentModel;

namespace Quorleans.MapReduce;

/// <summary>A mapper together with the type that combines its numbers.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public abstract class Aggregation
{
    private protected Aggregation(Func<IAggregatingMapper> mapper) => Mapper = mapper;

    /// <summary>Creates the mapper.</summary>
    public Func<IAggregatingMapper> Mapper { get; }

    /// <summary>Passes the combiner's type to the engine, which is compiled for it.</summary>
    public abstract TResult Accept<TResult>(IAggregationVisitor<TResult> visitor);
}

/// <inheritdoc/>
/// <typeparam name="TCombiner">Combines.</typeparam>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class Aggregation<TCombiner> : Aggregation
    where TCombiner : struct, ICombiner<long>
{
    internal Aggregation(Func<IAggregatingMapper> mapper) : base(mapper)
    {
    }

    /// <inheritdoc/>
    public override TResult Accept<TResult>(IAggregationVisitor<TResult> visitor) => visitor.Visit<TCombiner>();
}

/// <summary>Creates something for a combiner's type.</summary>
/// <typeparam name="TResult">The type of the result.</typeparam>
[EditorBrowsable(EditorBrowsableState.Never)]
public interface IAggregationVisitor<out TResult>
{
    /// <summary>Creates it.</summary>
    TResult Visit<TCombiner>()
        where TCombiner : struct, ICombiner<long>;
}
