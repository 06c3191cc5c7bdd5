using System.Runtime.CompilerServices;

namespace Quorleans.Clerk;

/// <summary>
/// Elects one of several processes. If the leader dies, its lease ends and the candidate that came next leads.
/// <code>
/// LeaderElection scheduler = new(clerk, "scheduler", TimeSpan.FromSeconds(10));
/// await scheduler.RunAsync(Environment.MachineName, (term, stop) => ScheduleAsync(term.Token, stop), stoppingToken);
/// </code>
/// </summary>
/// <param name="name">The election's name. Its keys are those of the <see cref="DistributedLock"/> with this name.</param>
/// <param name="timeToLive">Another candidate leads this long after the leader has died. At least a second.</param>
/// <param name="time">The clock for renewals; null for the system's.</param>
/// <exception cref="ArgumentException">The name is empty, or begins with <c>}</c>.</exception>
public sealed class LeaderElection(IClerk clerk, string name, TimeSpan timeToLive, TimeProvider? time = null)
{
    private readonly DistributedLock _lock = new(clerk, name, timeToLive, time);

    /// <summary>Waits until this candidate leads.</summary>
    /// <param name="candidate">The candidate's name, which <see cref="WatchLeaderAsync"/> returns.</param>
    /// <param name="cancellationToken">Withdraws the candidate.</param>
    /// <returns>The leadership. Its token is larger than those of all leaders before. Dispose it to resign.</returns>
    /// <exception cref="ClerkException">The store did not answer.</exception>
    public Task<HeldLock> CampaignAsync(string candidate, CancellationToken cancellationToken = default) => _lock.AcquireAsync(candidate, cancellationToken);

    /// <summary>Runs work while this candidate leads, and again when it leads again, until the work ends by itself. An unavailable store only delays it.</summary>
    /// <param name="candidate">The candidate's name.</param>
    /// <param name="work">The work. Its token is cancelled when the leadership is lost; the work must end soon then, by returning or by <see cref="OperationCanceledException"/>.</param>
    /// <param name="cancellationToken">Ends the work and the candidacy.</param>
    /// <exception cref="ClerkException">The candidacy is impossible, for example because the name is too long. Exceptions of the work are thrown, too.</exception>
    public async Task RunAsync(string candidate, Func<HeldLock, CancellationToken, Task> work, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(work);
        while (true)
        {
            HeldLock term;
            try
            {
                term = await CampaignAsync(candidate, cancellationToken).ConfigureAwait(false);
            }
            catch (ClerkException e) when (e.Error is ClerkError.DeadlineExceeded or ClerkError.Busy or ClerkError.DiskFull
                or ClerkError.MemoryFull or ClerkError.LeaseNotFound)
            {
                await Task.Delay(timeToLive / 3, time ?? TimeProvider.System, cancellationToken).ConfigureAwait(false);
                continue;
            }

            await using (term.ConfigureAwait(false))
            {
                using CancellationTokenSource stop = CancellationTokenSource.CreateLinkedTokenSource(term.Lost, cancellationToken);
                try
                {
                    await work(term, stop.Token).ConfigureAwait(false);
                    if (!term.Lost.IsCancellationRequested || cancellationToken.IsCancellationRequested) return;
                }
                catch (OperationCanceledException) when (term.Lost.IsCancellationRequested && !cancellationToken.IsCancellationRequested)
                {
                    // Another candidate leads.
                }
            }
        }
    }

    /// <summary>Returns the leader, and then each change of it.</summary>
    /// <returns>The candidate's name; null while there is no leader.</returns>
    public async IAsyncEnumerable<string?> WatchLeaderAsync([EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        Dictionary<string, WatchEvent> candidates = new(StringComparer.Ordinal);
        WatchEvent? last = null;
        bool isReady = false;
        WatchRequest request = new() { Prefix = _lock.Prefix, Start = WatchStart.State, RestartsWhenBehind = true };
        await foreach (WatchEvent change in clerk.Watch(request).WithCancellation(cancellationToken).ConfigureAwait(false))
        {
            if (change.Kind is WatchEventKind.Ready or WatchEventKind.Restart) isReady = change.Kind == WatchEventKind.Ready;
            else if (!_lock.IsCaller(change.Key)) continue;
            else if (change.Kind == WatchEventKind.Delete) candidates.Remove(ClerkText.Decode(change.Key.Span));
            else candidates[ClerkText.Decode(change.Key.Span)] = change;
            if (change.Kind == WatchEventKind.Restart) candidates.Clear();
            if (!isReady) continue;
            WatchEvent leader = candidates.Count == 0 ? default : candidates.Values.MinBy(static candidate => candidate.Version);
            // Versions repeat after a restore or a recovery, but each candidacy has its own key.
            if (last is { } known && known.Key.Span.SequenceEqual(leader.Key.Span)) continue;
            last = leader;
            yield return leader.Key.IsEmpty ? null : ClerkText.Decode(leader.Value.Span);
        }
    }
}
