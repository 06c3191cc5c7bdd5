using System.Reflection;
using Quorleans.Clerk;
using Quorleans.Providers;
using Quorleans.Providers.Streams.Appending;

namespace Quorleans.Hosting;

/// <summary>Rejects an evicted silo's calls to the stream appender and to Orleans' reminder service.</summary>
/// <remarks>Both write with the Clerk of their own silo, so the fence of the calling silo does not stop them.</remarks>
internal sealed class EvictedCallFilter(SiloFence fence) : IIncomingGrainCallFilter
{
    // Orleans tells a filter the calling grain, but not its silo. Only the message has that.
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
