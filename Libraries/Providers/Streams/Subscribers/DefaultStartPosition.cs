using Orleans.Configuration;
using Orleans.Streams;

namespace Quorleans.Providers.Streams.Subscribers;

/// <summary>Takes <see cref="StreamPullingAgentOptions.InitialSubscriptionStartPosition"/> over from Orleans' agents.</summary>
/// <remarks>An agent applies it to each subscriber that it has not met yet, which after a restart are all of them.</remarks>
internal sealed class DefaultStartPosition
{
    /// <summary>Whether new subscriptions begin at the oldest event that is kept.</summary>
    public bool IsEarliest { get; private set; }

    /// <summary>Moves the setting out of the agents' options.</summary>
    public void TakeFrom(StreamPullingAgentOptions agents)
    {
        IsEarliest = agents.InitialSubscriptionStartPosition == StreamSubscriptionStartPosition.EarliestAvailable;
        if (IsEarliest) agents.InitialSubscriptionStartPosition = StreamSubscriptionStartPosition.Latest;
    }
}
