using System.Runtime.ExceptionServices;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Quorleans.Clerk;
using Quorleans.GrainInterfaces;
using Quorleans.Grains;

namespace Quorleans.Hosting;

/// <summary>
/// Reports an application's grain call filter that refuses a silo's call to the store. A filter refuses a call if it ends without having
/// invoked it. The calls that keep the store's copies are then made all the same.
/// </summary>
/// <remarks>The refusal of a client stands, and is not reported: otherwise any client could make a silo unready.</remarks>
internal sealed partial class FilterGuard(IServiceProvider services, ILogger<FilterGuard> logger) : ILifecycleParticipant<ISiloLifecycle>
{
    private static readonly TimeSpan ReportedFor = TimeSpan.FromMinutes(1);
    private static readonly Type[] KeepCopies =
        [typeof(IRaftReplicaGrain), typeof(INodeGrain), typeof(IShardControllerGrain), typeof(IAutopilotGrain)];

    private volatile Refusal? _last;

    /// <summary>The clock.</summary>
    public TimeProvider Time { get; init; } = TimeProvider.System;

    /// <summary>The last refusal and its remedy; null if there was none for a minute.</summary>
    public string? Problem => _last is { } last && Time.GetElapsedTime(last.At) < ReportedFor ? last.Text : null;

    /// <summary>Adds the guard to an application's silo.</summary>
    public static void AddTo(IServiceCollection services) => services
        .AddSingleton<FilterGuard>()
        .AddSingleton<ILifecycleParticipant<ISiloLifecycle>>(static provider => provider.GetRequiredService<FilterGuard>());

    /// <inheritdoc/>
    public void Participate(ISiloLifecycle lifecycle) =>
        lifecycle.Subscribe("Quorleans call filters", NodeHost.OpenStage - 1, _ => WrapFiltersAsync());

    private static bool IsApplications(object filter) =>
        !QuorleansCallExtensions.IsOwn(filter.GetType()) && !UntracedCalls.IsTracing(filter);

    private Task WrapFiltersAsync()
    {
        object[] all = [.. services.GetServices<IIncomingGrainCallFilter>(), .. services.GetServices<IOutgoingGrainCallFilter>()];
        if (!all.Any(IsApplications)) return Task.CompletedTask;
        OrleansPrivates.Filters.Check(logger);
        FilterLists.ReplaceIncoming(services, filter => IsApplications(filter) ? new Incoming(this, filter) : filter);
        FilterLists.ReplaceOutgoing(services, filter => IsApplications(filter) ? new Outgoing(this, filter) : filter);
        return Task.CompletedTask;
    }

    // The awaits keep the context, because an incoming call must continue on its grain's scheduler.
    private async Task WatchAsync<TFilter, TCall>(TFilter filter, TCall call, Func<TFilter, TCall, Task> invoke)
        where TFilter : class
        where TCall : WatchedCall
    {
        Exception? error = null;
        try
        {
            await invoke(filter, call);
            if (call.IsInvoked) return;
        }
        catch (Exception e) when (!call.IsInvoked)
        {
            error = e;
        }

        Report(filter.GetType(), call, error);
        if (KeepCopies.Contains(call.Request.GetInterfaceType())) await call.Invoke();
        else if (error is not null) ExceptionDispatchInfo.Throw(error);
    }

    private void Report(Type filter, WatchedCall call, Exception? error)
    {
        // Orleans wraps a delegate in a class of its own.
        string subject = filter.Assembly == typeof(IClusterClient).Assembly ? "A call filter" : $"The call filter {filter.Name}";
        string text = $"{subject} of the application has refused the store's call {call.Request.GetInterfaceType().Name}.{call.MethodName}"
            + (error is null ? "" : $" ({error.GetType().Name})")
            + ". Begin the filter with: if (context.IsQuorleansCall()) return context.Invoke()";
        bool isNew = Problem is null;
        _last = new Refusal(text, Time.GetTimestamp());
        if (isNew) LogRefused(logger, text, error);
    }

    [LoggerMessage(9601, LogLevel.Error, "The silo's health check fails because of a grain call filter. {Problem}")]
    private static partial void LogRefused(ILogger logger, string problem, Exception? error);

    private sealed record Refusal(string Text, long At);

    private sealed class Incoming(FilterGuard guard, IIncomingGrainCallFilter filter) : IIncomingGrainCallFilter
    {
        public Task Invoke(IIncomingGrainCallContext context) => context.IsQuorleansCall() && IGuardedGrain.IsFromSilo(context.SourceId)
            ? guard.WatchAsync(filter, new WatchedCall.Incoming(context), static (one, call) => one.Invoke(call))
            : filter.Invoke(context);
    }

    private sealed class Outgoing(FilterGuard guard, IOutgoingGrainCallFilter filter) : IOutgoingGrainCallFilter
    {
        public Task Invoke(IOutgoingGrainCallContext context) => context.IsQuorleansCall()
            ? guard.WatchAsync(filter, new WatchedCall.Outgoing(context), static (one, call) => one.Invoke(call))
            : filter.Invoke(context);
    }
}
