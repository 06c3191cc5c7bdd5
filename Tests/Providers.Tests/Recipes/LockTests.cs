using System.Collections.Concurrent;
using System.Diagnostics;
using System.Globalization;
using Microsoft.Extensions.Time.Testing;
using Quorleans.Clerk;
using Quorleans.Providers.Tests.Clusters;

namespace Quorleans.Providers.Tests.Recipes;

/// <summary>Locks and elections. A process that has died is one whose clock stands still: it renews nothing.</summary>
[Collection(nameof(SharedNode))]
[Slow]
public sealed class LockTests(OneNode cluster)
{
    private static readonly TimeSpan Long = TimeSpan.FromMinutes(1), Short = TimeSpan.FromSeconds(5);

    [Fact]
    public async Task Lock_HasOneHolderAtATime_AndATokenThatGrows()
    {
        DistributedLock mutex = new(cluster.Clerk, "one holder", Long);
        ConcurrentQueue<long> tokens = [];
        int holders = 0;
        await Task.WhenAll(Enumerable.Range(0, 8).Select(async _ =>
        {
            for (int i = 0; i < 4; i++)
            {
                await using HeldLock held = await mutex.AcquireAsync();
                Assert.Equal(1, Interlocked.Increment(ref holders));
                tokens.Enqueue(held.Token);
                await Task.Yield();
                Interlocked.Decrement(ref holders);
            }
        }));
        Assert.Equal(32, tokens.Distinct().Count());
        Assert.Equal(tokens.Order(), tokens);
    }

    [Fact]
    public async Task Lock_OfADeadProcess_GoesToTheNextCaller()
    {
        FakeTimeProvider stopped = new();
        long start = Stopwatch.GetTimestamp();
        HeldLock dead = await new DistributedLock(cluster.Clerk, "dead", Short, stopped).AcquireAsync();
        DistributedLock mutex = new(cluster.Clerk, "dead", Long);
        await using HeldLock next = await mutex.AcquireAsync();
        TimeSpan waited = Stopwatch.GetElapsedTime(start);
        Assert.True(next.Token > dead.Token);
        Assert.False((await cluster.Clerk.TransactAsync(Txn.If(dead.IsHeld))).Succeeded);
        Assert.True((await cluster.Clerk.TransactAsync(Txn.If(next.IsHeld))).Succeeded);
        Assert.Null(await mutex.TryAcquireAsync());

        // With a running clock, the process would have noticed before the next caller got the lock.
        Assert.False(dead.Lost.IsCancellationRequested);
        stopped.Advance(waited);
        Assert.True(dead.Lost.IsCancellationRequested, $"The lease ended after {waited}.");
        await dead.DisposeAsync();
    }

    [Fact]
    public async Task Lock_SkipsCallersThatGaveUp()
    {
        DistributedLock mutex = new(cluster.Clerk, "gave up", Long);
        HeldLock held = await mutex.AcquireAsync();
        using CancellationTokenSource stop = new();
        Task<HeldLock> first = mutex.AcquireAsync(cancellationToken: stop.Token), second = mutex.AcquireAsync();
        await stop.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => first);
        Assert.False(second.IsCompleted);
        await held.DisposeAsync();
        await (await second).DisposeAsync();
        await using HeldLock? free = await mutex.TryAcquireAsync();
        Assert.NotNull(free);
    }

    [Fact]
    public async Task Lock_WhoseAnswerWasLost_IsFree()
    {
        LossyClerk lossy = new(cluster.Clerk);
        // The lease begins, and the answer to the caller's place is lost.
        lossy.Lose(Loss.None, Loss.Answer);
        await Assert.ThrowsAsync<ClerkException>(() => new DistributedLock(lossy, "lost answer", Long).AcquireAsync());
        await using HeldLock? free = await new DistributedLock(cluster.Clerk, "lost answer", Long).TryAcquireAsync();
        Assert.NotNull(free);
    }

    [Fact]
    public async Task Lease_WhoseRenewalsGetNoAnswer_EndsInTime()
    {
        FakeTimeProvider time = new();
        await using Lease lease = new LossyClerk(cluster.Clerk) { IsSilentToLeases = true }.StartLease(Long, time);
        await lease.PutAsync("silent"u8.ToArray(), "x"u8.ToArray());
        for (int third = 0; third < 2; third++)
        {
            time.Advance(Long / 3);
            Assert.False(lease.Ended.IsCancellationRequested);
        }

        time.Advance(Long / 3);
        Assert.True(lease.Ended.IsCancellationRequested);
    }

    [Fact]
    public async Task Election_GoesOnWithTheNextCandidate_WhenTheLeaderResignsOrDies()
    {
        FakeTimeProvider stopped = new();
        LeaderElection election = new(cluster.Clerk, "election", Long), dying = new(cluster.Clerk, "election", Short, stopped);
        await using IAsyncEnumerator<string?> leaders = election.WatchLeaderAsync().GetAsyncEnumerator();
        await ExpectAsync(leaders, null);
        HeldLock ann = await election.CampaignAsync("ann");
        await ExpectAsync(leaders, "ann");
        Task<HeldLock> bob = dying.CampaignAsync("bob");
        await ann.DisposeAsync();
        long token = (await bob).Token;
        if (await NextAsync(leaders) is null) await ExpectAsync(leaders, "bob");

        await election.RunAsync("eve", async (term, _) =>
        {
            Assert.True(term.Token > token);
            while (await NextAsync(leaders) != "eve") { }
        });
        stopped.Advance(Short);
        await (await bob).DisposeAsync();
    }

    [Fact]
    public async Task Election_RunsTheWorkAgain_AfterItWasLost()
    {
        FakeTimeProvider time = new();
        LeaderElection election = new(cluster.Clerk, "again", Long, time);
        int runs = 0;
        await election.RunAsync("ann", async (term, lost) =>
        {
            if (++runs >= 3) return;
            // The end of the key is the lease's number.
            long lease = long.Parse(term.Key.Span[^16..], NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture);
            await cluster.Clerk.RevokeLeaseAsync(lease, CancellationToken.None);
            // The next renewal finds that the lease has ended.
            time.Advance(Long / 3);
            // Work may end by an exception or without.
            Task stopped = new TaskCompletionSource().Task.WaitAsync(lost);
            await (runs == 1 ? stopped : Task.WhenAny(stopped));
        });
        Assert.Equal(3, runs);
        await Assert.ThrowsAsync<ClerkException>(() => new LeaderElection(cluster.Clerk, new string('n', 5000), Short).RunAsync("ann", static (_, _) => Task.CompletedTask));
    }

    private static async Task<string?> NextAsync(IAsyncEnumerator<string?> leaders)
    {
        Assert.True(await leaders.MoveNextAsync());
        return leaders.Current;
    }

    private static async Task ExpectAsync(IAsyncEnumerator<string?> leaders, string? expected) => Assert.Equal(expected, await NextAsync(leaders));
}
