using System.Globalization;
using System.Text;

namespace Quorleans.Clerk;

/// <summary>
/// A lock that one process of the cluster holds at a time. Waiting callers get it in the order in which they came. If a holder dies, its lease ends and the next caller gets the lock.
/// <code>
/// DistributedLock reports = new(clerk, "reports", TimeSpan.FromSeconds(10));
/// await using HeldLock held = await reports.AcquireAsync();
/// await WriteReportAsync(held.Token, held.Lost);
/// </code>
/// </summary>
/// <param name="name">The lock's name. Its keys begin with <c>{NAME}/lock/</c>.</param>
/// <param name="timeToLive">The lock is free this long after its holder has died. At least a second.</param>
/// <param name="time">The clock for renewals; null for the system's.</param>
/// <remarks>
/// Each caller puts a key of its own, which lives as long as its lease. The key with the lowest version holds the lock, and every other caller watches the key before its own. So a release wakes one
/// caller, however many wait.
/// </remarks>
/// <exception cref="ArgumentException">The name is empty, or begins with <c>}</c>.</exception>
public sealed class DistributedLock(IClerk clerk, string name, TimeSpan timeToLive, TimeProvider? time = null)
{
    private readonly byte[] _prefix = ClerkText.Encode(RecipeKeys.Prefix(name) + "lock/", nameof(name));

    /// <summary>The beginning of the callers' keys.</summary>
    internal ReadOnlyMemory<byte> Prefix => _prefix;

    /// <summary>Whether a key is that of a caller, and not another key with the same beginning.</summary>
    internal bool IsCaller(ReadOnlyMemory<byte> key) => RecipeKeys.IsNumbered(key.Span, _prefix, digits: 16);

    /// <summary>Waits for the lock.</summary>
    /// <param name="owner">Any text that says who has the lock: the value of the caller's key.</param>
    /// <returns>The lock. Dispose it to release it.</returns>
    /// <exception cref="ClerkException">The store did not answer, or the caller lost its place, because its lease ended (<see cref="ClerkError.LeaseNotFound"/>).</exception>
    public async Task<HeldLock> AcquireAsync(string owner = "", CancellationToken cancellationToken = default) => (await EnterAsync(owner, waits: true, cancellationToken).ConfigureAwait(false))!;

    /// <summary>Takes the lock if it is free.</summary>
    /// <param name="owner">Any text that says who has the lock.</param>
    /// <returns>The lock, or null if another caller has it or waits for it.</returns>
    /// <exception cref="ClerkException">The store did not answer.</exception>
    public async Task<HeldLock?> TryAcquireAsync(string owner = "", CancellationToken cancellationToken = default)
    {
        // A caller that does not wait must not put a key behind others: until it is removed, the lock would not be free for the next such caller. If several callers find no key at once, the one
        // that puts the first key gets the lock.
        ScanRequest callers = new() { Prefix = _prefix, Limit = 16 };
        await foreach (ScanItem item in clerk.ScanAllAsync(callers, cancellationToken).ConfigureAwait(false))
            if (IsCaller(item.Key)) return null;
        return await EnterAsync(owner, waits: false, cancellationToken).ConfigureAwait(false);
    }

    private async Task<HeldLock?> EnterAsync(string owner, bool waits, CancellationToken cancellationToken)
    {
        Lease lease = clerk.StartLease(timeToLive, time);
        try
        {
            byte[] key = [.. _prefix, .. Encoding.ASCII.GetBytes(lease.Number.ToString("x16", CultureInfo.InvariantCulture))];
            long place = await lease.PutAsync(key, ClerkText.Encode(owner, nameof(owner)), cancellationToken).ConfigureAwait(false);
            while (await FindBeforeAsync(place, cancellationToken).ConfigureAwait(false) is { } before)
            {
                if (!waits)
                {
                    await RecipeKeys.WaitForRemovalAsync(lease.DisposeAsync().AsTask(), time).ConfigureAwait(false);
                    return null;
                }

                await WaitUntilRemovedAsync(before.Key, lease.Ended, cancellationToken).ConfigureAwait(false);
            }

            return new HeldLock(lease, key, place);
        }
        catch
        {
            await RecipeKeys.WaitForRemovalAsync(lease.DisposeAsync().AsTask(), time).ConfigureAwait(false);
            throw;
        }
    }

    // The key of the next caller ahead in the queue; null if this caller is the first.
    private async Task<ScanItem?> FindBeforeAsync(long place, CancellationToken cancellationToken)
    {
        ScanItem before = default;
        bool isIn = false;
        await foreach (ScanItem item in clerk.ScanAllAsync(new ScanRequest { Prefix = _prefix }, cancellationToken).ConfigureAwait(false))
        {
            if (!IsCaller(item.Key)) continue;
            isIn |= item.Version == place;
            if (item.Version < place && item.Version > before.Version) before = item;
        }

        if (!isIn) throw Lost();
        return before.Version == 0 ? null : before;
    }

    // Throws if the lease ends first.
    private async Task WaitUntilRemovedAsync(ReadOnlyMemory<byte> key, CancellationToken lost, CancellationToken cancellationToken)
    {
        using CancellationTokenSource stop = CancellationTokenSource.CreateLinkedTokenSource(lost, cancellationToken);
        WatchRequest request = new() { Key = key, Start = WatchStart.State, RestartsWhenBehind = true };
        bool exists = false;
        try
        {
            await foreach (WatchEvent change in clerk.Watch(request).WithCancellation(stop.Token).ConfigureAwait(false))
            {
                if (change.Kind is WatchEventKind.State or WatchEventKind.Restart) exists = change.Kind == WatchEventKind.State;
                else if (change.Kind == WatchEventKind.Delete || (change.Kind == WatchEventKind.Ready && !exists)) return;
            }
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            throw Lost();
        }
    }

    private ClerkException Lost() => new(
        ClerkError.LeaseNotFound, OperationOutcome.DidNotHappen, $"The caller lost its place in the queue for the lock '{name}', because its lease was not renewed within {timeToLive.TotalSeconds:0.#} s. Acquire the lock again.");
}
