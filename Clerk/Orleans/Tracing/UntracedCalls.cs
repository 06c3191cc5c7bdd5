using System.Collections.Concurrent;
using System.Reflection;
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
    private static readonly ConcurrentDictionary<Type, bool> Interfaces = new();

    /// <summary>Whether a filter is one of the two of <c>AddActivityPropagation</c>.</summary>
    public static bool IsTracing(object filter) =>
        filter.GetType().BaseType?.FullName == "Orleans.Runtime.ActivityPropagationGrainCallFilter";

    /// <inheritdoc/>
    public Task StartingAsync(CancellationToken cancellationToken)
    {
        if (!services.GetServices<IOutgoingGrainCallFilter>().Any(IsTracing)) return Task.CompletedTask;
        bool isDone = Wrap<IOutgoingGrainCallFilter>(services.GetService<IGrainReferenceRuntime>(), static filter => new Outgoing(filter));
        // Clients receive none of the store's calls.
        if (services.GetService<ILocalSiloDetails>() is not null)
        {
            Type? runtime = typeof(IClusterClient).Assembly.GetType("Orleans.Runtime.IRuntimeClient");
            isDone &= Wrap<IIncomingGrainCallFilter>(
                runtime is null ? null : services.GetService(runtime), static filter => new Incoming(filter));
        }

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

    private static bool Wrap<T>(object? owner, Func<T, T> wrap)
        where T : class
    {
        bool isFound = false;
        foreach (FieldInfo field in owner?.GetType().GetFields(BindingFlags.Instance | BindingFlags.NonPublic) ?? [])
        {
            if (field.GetValue(owner) is not IList<T> filters || filters is not (T[] or List<T>)) continue;
            for (int i = 0; i < filters.Count; i++)
                if (IsTracing(filters[i])) (filters[i], isFound) = (wrap(filters[i]), true);
        }

        return isFound;
    }

    // An application's namespaces may begin with Quorleans, too.
    private static bool IsOwn(IGrainCallContext call) => Interfaces.GetOrAdd(
        call.Request.GetInterfaceType(),
        static type => type.Assembly.GetName().Name
            is "Quorleans.GrainInterfaces" or "Quorleans.Clerk" or "Quorleans.Grains" or "Quorleans.Hosting" or "Quorleans.Providers");

    [LoggerMessage(267, LogLevel.Warning, "With this version of Orleans, the store's own grain calls appear in traces. "
        + "Drop the spans whose rpc.service begins with Quorleans in the exporter.")]
    private static partial void LogTraced(ILogger logger);

    private sealed class Outgoing(IOutgoingGrainCallFilter tracing) : IOutgoingGrainCallFilter
    {
        public Task Invoke(IOutgoingGrainCallContext context) => IsOwn(context) ? context.Invoke() : tracing.Invoke(context);
    }

    private sealed class Incoming(IIncomingGrainCallFilter tracing) : IIncomingGrainCallFilter
    {
        public Task Invoke(IIncomingGrainCallContext context) => IsOwn(context) ? context.Invoke() : tracing.Invoke(context);
    }
}
