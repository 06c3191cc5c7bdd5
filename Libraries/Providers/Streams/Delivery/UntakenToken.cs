using Orleans.Providers.Streams.Common;

namespace Quorleans.Providers.Streams.Delivery;

/// <summary>A subscriber's response that names the timed events that it has not taken.</summary>
/// <remarks>
/// A delivery can only return a position, and the application's call filters may read that result. So the list has the form of a position.
/// <see cref="StreamCallFilter"/> removes it before Orleans' agent gets the result.
/// </remarks>
[GenerateSerializer]
[Alias("quorleans.UntakenToken")]
internal sealed class UntakenToken : EventSequenceTokenV2
{
    /// <summary>The sequence numbers of their records.</summary>
    [Id(0)]
    public long[] Records { get; init; } = [];
}
