using System.ComponentModel;
using System.Runtime.ExceptionServices;

namespace Quorleans.Clerk;

/// <summary>
/// Makes calls that are rare and may be repeated: those of operators, and to the cluster's own grains. If there is no answer soon, the call is made again through another gateway, because the first
/// one may be paused or disconnected. If none answers, all are tried again. The first answer counts. A Clerk makes many calls and remembers silent gateways instead.
/// </summary>
/// <param name="own">The client's own connections, or a silo's grain factory.</param>
/// <param name="gateways">Connections to single nodes; null if there are none, which leaves one route.</param>
/// <param name="time">The clock; null for the system's.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class HedgedCalls(IGrainFactory own, INodeGateways? gateways, TimeProvider? time = null)
{
    /// <summary>The time without an answer after which a query is repeated over another route: 250 ms. It is answered within a second even if three of four routes are dead.</summary>
    public static readonly TimeSpan QuestionSilence = TimeSpan.FromMilliseconds(250);

    /// <summary>The same for calls that take longer: 2 s.</summary>
    public static readonly TimeSpan ChangeSilence = TimeSpan.FromSeconds(2);

    // A call to a silo that dies may be lost although every gateway is alive. Orleans reports that only after half a minute.
    private static readonly TimeSpan RoundPause = TimeSpan.FromSeconds(1);

    private readonly TimeProvider _time = time ?? TimeProvider.System;

    /// <summary>Makes a call.</summary>
    /// <param name="node">The node that hosts the grain, whose own gateway is the best route; null if unknown.</param>
    /// <param name="call">Makes the call over the given route. It may run several times concurrently.</param>
    /// <param name="silence">The time without an answer after which the call is repeated over the next route.</param>
    /// <param name="patience">The timeout for all attempts together.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <exception cref="TimeoutException">There was no answer within <paramref name="patience"/>. The call may have been executed.</exception>
    /// <exception cref="Exception">The exception of the last attempt, if all have failed.</exception>
    public async Task<T> CallAsync<T>(string? node, Func<IGrainFactory, Task<T>> call, TimeSpan silence, TimeSpan patience, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(call);
        long start = _time.GetTimestamp(), lastMade = start;
        int routes = 0;
        List<IGrainFactory> tried = [];
        List<Task<T>> open = [];
        ExceptionDispatchInfo? failure = null;
        while (true)
        {
            if (NextRoute(node, tried) is { } route)
            {
                tried.Add(route);
                routes = Math.Max(routes, tried.Count);
                lastMade = _time.GetTimestamp();
                open.Add(Start(call, route));
            }
            else if (open.Count == 0)
            {
                failure!.Throw();
            }
            else if (_time.GetElapsedTime(lastMade) >= RoundPause)
            {
                tried.Clear();
                continue;
            }

            TimeSpan left = patience - _time.GetElapsedTime(start);
            if (left <= TimeSpan.Zero) throw new TimeoutException($"No answer within {patience.TotalSeconds:0.#} s over {routes} {(routes == 1 ? "route" : "routes")}.");
            // Gateways that connect meanwhile are used, too.
            TimeSpan wait = left < silence ? left : silence;
            if (await FirstAsync(open, wait, cancellationToken).ConfigureAwait(false) is not { } ended) continue;
            if (ended.IsCompletedSuccessfully) return await ended.ConfigureAwait(false);
            open.Remove(ended);
            failure = ExceptionDispatchInfo.Capture(ended.Exception?.InnerException ?? new TaskCanceledException(ended));
        }
    }

    private async Task<Task<T>?> FirstAsync<T>(List<Task<T>> open, TimeSpan wait, CancellationToken cancellationToken)
    {
        try
        {
            return await Task.WhenAny(open).WaitAsync(wait, _time, cancellationToken).ConfigureAwait(false);
        }
        catch (TimeoutException)
        {
            return null;
        }
    }

    private IGrainFactory? NextRoute(string? node, List<IGrainFactory> tried)
    {
        IReadOnlyList<NodeGateway> others = gateways?.Open ?? [];
        if (node is not null)
            foreach (NodeGateway gateway in others)
                if (gateway.Node == node && !tried.Contains(gateway.Grains)) return gateway.Grains;
        if (!tried.Contains(own)) return own;
        foreach (NodeGateway gateway in others)
            if (!tried.Contains(gateway.Grains)) return gateway.Grains;
        return null;
    }

    private static Task<T> Start<T>(Func<IGrainFactory, Task<T>> call, IGrainFactory route)
    {
        Task<T> started = Guard(call, route);
        // Observe the exceptions of later attempts.
        _ = started.ContinueWith(static late => _ = late.Exception, CancellationToken.None, TaskContinuationOptions.OnlyOnFaulted | TaskContinuationOptions.ExecuteSynchronously, TaskScheduler.Default);
        return started;
    }

    private static async Task<T> Guard<T>(Func<IGrainFactory, Task<T>> call, IGrainFactory route) => await call(route).ConfigureAwait(false);
}
