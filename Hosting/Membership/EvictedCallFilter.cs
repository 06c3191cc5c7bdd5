using System.Reflection;
using Quorleans.Clerk;
using Quorleans.Providers;
using Quorleans.Providers.Streams.Appending;

namespace Quorleans.Hosting;

/// <summary>Refuses an evicted silo the services that would write for it with this silo's Clerk, which no fence stops.</summary>
internal sealed class EvictedCallFilter(SiloFence fence) : IIncomingGrainCallFilter
{
    // Orleans keeps a dead silo's connections open for some seconds, and tells a filter only the calling grain.
    private static readonly FieldInfo? Message = typeof(IClusterClient).Assembly.GetType("Orleans.Runtime.GrainMethodInvoker")
        ?.GetField("message", BindingFlags.Instance | BindingFlags.NonPublic);

    private static readonly PropertyInfo? SendingSilo = Message?.FieldType.GetProperty("SendingSilo");

    /// <inheritdoc/>
    public Task Invoke(IIncomingGrainCallContext context) =>
        context.Grain is IQueueAppenderGrain or IReminderService
        && SendingSilo?.GetValue(Message!.GetValue(context)) is SiloAddress sender && fence.IsDead(sender)
            ? throw new QuorleansStorageException(ClerkError.Evicted, OperationOutcome.DidNotHappen,
                $"Orleans has declared the silo {sender} dead, so it may not write. Restart its process.")
            : context.Invoke();
}
