using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Quorleans.Clerk;

/// <summary>
/// Keeps the store's own grain calls out of an application's traces. Orleans' activity propagation makes two spans for every call, also
/// for each heartbeat of Raft. This service lets those calls bypass its two filters; all other filters still see them.
/// </summary>
/// <remarks>
/// Orleans has no option for that, and an application may add the filters after the store. So they are wrapped in the runtime's own
/// lists, before the silo or client starts. See docs/internals/decisions/0024-untraced-grain-calls.md.
/// </remarks>
/// <param name="services">The host's services.</param>
internal sealed partial class UntracedCalls(IServiceProvider services) : IHostedLifecycleService
{
    /// <summary>Whether a filter is one of the two of <c>AddActivityPropagation</c>.</summary>
    public static bool IsTracing(object filter) => OrleansPrivates.TracingFilter.Found is Type tracing && tracing.IsInstanceOfType(filter);

    /// <inheritdoc/>
    public Task StartingAsync(CancellationToken cancellationToken)
    {
        if (!services.GetServices<IOutgoingGrainCallFilter>().Any(IsTracing)) return Task.CompletedTask;
        bool isDone = FilterLists.ReplaceOutgoing(services, static filter => IsTracing(filter) ? new Outgoing(filter) : filter);
        // Clients receive none of the store's calls.
        if (services.GetService<ILocalSiloDetails>() is not null)
            isDone &= FilterLists.ReplaceIncoming(services, static filter => IsTracing(filter) ? new Incoming(filter) : filter);
        if (!isDone && services.GetService<ILogger<UntracedCalls>>() is { } logger) LogTraced(logger);
        return Task.CompletedTask;
    }

    /// <inheritdoc/>
    public Task StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    /// <inheritdoc/>
    public Task StartedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    /// <inheritdoc/>
    public Task StoppingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    /// <inheritdoc/>
    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    /// <inheritdoc/>
    public Task StoppedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    [LoggerMessage(267, LogLevel.Warning, "With this version of Orleans, the store's own grain calls appear in traces. "
        + "Drop the spans whose rpc.service begins with Quorleans in the exporter.")]
    private static partial void LogTraced(ILogger logger);

    private sealed class Outgoing(IOutgoingGrainCallFilter tracing) : IOutgoingGrainCallFilter
    {
        public Task Invoke(IOutgoingGrainCallContext context) => context.IsQuorleansCall() ? context.Invoke() : tracing.Invoke(context);
    }

    private sealed class Incoming(IIncomingGrainCallFilter tracing) : IIncomingGrainCallFilter
    {
        public Task Invoke(IIncomingGrainCallContext context) => context.IsQuorleansCall() ? context.Invoke() : tracing.Invoke(context);
    }
}
