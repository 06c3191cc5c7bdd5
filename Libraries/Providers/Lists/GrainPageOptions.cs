using Quorleans.Providers.Lists;

namespace Quorleans.Providers;

/// <summary>Selects one page of a <see cref="GrainQuery{TState}"/>.</summary>
public sealed class GrainPageOptions<TState>
{
    private const int HighestMaxRejected = 100_000;

    /// <summary>The most states of the page, 1 to 10,000. Default: 100. A page also ends after 16 MiB of serialized states.</summary>
    public int Limit { get; init; } = GrainStates.DefaultLimit;

    /// <summary>The token of the previous page of the same query. Default: null, for the first page, as is an empty text.</summary>
    public string? Continuation { get; init; }

    /// <summary>
    /// The number of matching states before the first page, 0 to 10,000. Default: 0. It has no effect with a <see cref="Continuation"/>.
    /// </summary>
    public int Skip { get; init; }

    /// <summary>
    /// Filters the states that the index has found. It runs in the caller's process, on the thread pool. Default: null, for all.
    /// </summary>
    public Func<TState, bool>? Where { get; init; }

    /// <summary>
    /// The number of rejected states after which the page ends as <see cref="GrainPage{T}.IsPartial"/>, 1 to 100,000. Default: 1,000.
    /// A state is rejected by <see cref="Where"/>, or because its indexed value has changed during the call.
    /// </summary>
    public int MaxRejected { get; init; } = 1_000;

    internal void Validate()
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(Limit, 1);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(Limit, GrainStates.MaxLimit);
        ArgumentOutOfRangeException.ThrowIfNegative(Skip);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(Skip, PageToken.MaxSkip);
        ArgumentOutOfRangeException.ThrowIfLessThan(MaxRejected, 1);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(MaxRejected, HighestMaxRejected);
    }
}
