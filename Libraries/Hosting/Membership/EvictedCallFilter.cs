using Quorleans.Clerk;
using Quorleans.Grains;
using Quorleans.Providers;
using Quorleans.Providers.Streams.Appending;

namespace Quorleans.Hosting;

/// <summary>Rejects an evicted silo's calls to the stream appender and to Orleans' reminder service.</summary>
/// <remarks>Both write with the Clerk of their own silo, so the fence of the calling silo does not stop them.</remarks>
internal sealed class EvictedCallFilter(SiloFence fence) : IIncomingGrainCallFilter
{
    /// <inheritdoc/>
    public Task Invoke(IIncomingGrainCallContext context) =>
        context.Grain is IQueueAppenderGrain or IReminderService && SenderOf(context) is { } sender && fence.IsDead(sender)
            ? throw new QuorleansStorageException(ClerkError.Evicted, OperationOutcome.DidNotHappen,
                $"Orleans has declared the silo {sender} dead, so it may not write. Restart its process.")
            : context.Invoke();

    /// <summary>The silo that has made a call; null for a client's call, whose message names the gateway.</summary>
    public static SiloAddress? FindCallingSilo(IIncomingGrainCallContext call) =>
        IGuardedGrain.IsFromSilo(call.SourceId) ? SenderOf(call) : null;

    // Orleans tells a filter the calling grain, but not its silo. Only the message has that.
    private static SiloAddress? SenderOf(IIncomingGrainCallContext call) =>
        (SiloAddress?)OrleansPrivates.SendingSilo.Property.GetValue(OrleansPrivates.MessageOfCall.Field.GetValue(call));
}
