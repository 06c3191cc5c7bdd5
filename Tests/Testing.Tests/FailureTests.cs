using Orleans.TestingHost;
using Quorleans.Clerk;
using Quorleans.Providers;

namespace Quorleans.Testing.Tests;

public sealed class InProcessFailureTests(InProcessCluster cluster) : FailureTests(cluster), IClassFixture<InProcessCluster>;

[Slow]
public sealed class ClassicFailureTests(ClassicCluster cluster) : FailureTests(cluster), IClassFixture<ClassicCluster>;

/// <summary>Each kind of failure, on both of Orleans' test clusters.</summary>
public abstract class FailureTests(SharedCluster cluster)
{
    private readonly TestStore _store = cluster.Store;
    private readonly string _key = Clusters.NewKey();

    private IAccount Account => cluster.Client.GetGrain<IAccount>(_key);

    [Fact]
    public async Task CrashedLeader_SavesNothing_IsReplaced_AndReturnsWithItsDisk()
    {
        SiloHandle leader = await _store.GetLeaderAsync(_key);
        string marker = MarkDisk(leader);
        IAccount account = await cluster.Client.NewAccountOnAsync(leader);
        await account.Add(1);
        await account.AddWhenDeactivated(100);
        await _store.Clerk.PutAsync(_key, "a");

        await _store.CrashAsync(leader);
        Assert.Equal(2, await account.Add(1));
        await _store.Clerk.AppendAsync(_key, "b");
        Assert.NotSame(leader, await _store.GetLeaderAsync(account));
        Assert.Throws<InvalidOperationException>(() => _store.Isolate(leader));

        SiloHandle restarted = await _store.RestartAsync(leader);
        await _store.WaitUntilHealthyAsync();
        Assert.Same(restarted, cluster.Silos[leader.InstanceNumber]);
        Assert.Equal("ab", await restarted.Clerk().GetStringAsync(_key));
        Assert.True(File.Exists(marker));
        Assert.Equal(0, Environment.ExitCode);
    }

    [Fact]
    public async Task EmptyDisk_GetsTheDataAndItsVotesBack()
    {
        await _store.Clerk.PutAsync(_key, "a");
        string marker = MarkDisk(cluster.Silos[0]);
        SiloHandle restarted = await _store.RestartAsync(cluster.Silos[0], emptyDisk: true);
        Assert.False(File.Exists(marker));
        await _store.WaitUntilHealthyAsync();

        // This write needs the vote of the new disk.
        _store.Isolate(cluster.Silos[1]);
        await restarted.Clerk().AppendAsync(_key, "b");
        Assert.Equal("ab", await restarted.Clerk().GetStringAsync(_key));
        _store.Heal();
        await _store.WaitUntilHealthyAsync();
    }

    [Fact]
    public async Task CrashOfAll_KeepsTheData_TheClerkAndTheGrainReferences()
    {
        IAccount account = Account;
        IClerk clerk = _store.Clerk;
        await account.Add(1);
        await clerk.PutAsync(_key, "a");

        await _store.CrashAllAsync();
        Assert.Empty(cluster.Silos);
        await _store.RestartAllAsync();

        Assert.Equal(["n1", "n2", "n3"], cluster.Silos.Select(static silo => silo.Options().Node));
        Assert.Equal(2, await account.Add(1));
        Assert.Equal("a", await clerk.GetStringAsync(_key));
    }

    [Fact]
    public async Task IsolatedLeader_KeepsItsGrains_ButReachesTheStoreOnlyAfterHealing()
    {
        SiloHandle leader = await _store.GetGroupLeaderAsync("g1");
        IAccount account = await cluster.Client.NewAccountOnAsync(leader);
        await _store.Clerk.PutAsync(_key, "old");

        _store.Isolate(leader);
        Task<string?> read = leader.Clerk().GetStringAsync(_key);
        Assert.NotSame(leader, await _store.GetLeaderAsync(_key));
        await _store.Clerk.PutAsync(_key, "new");
        Assert.Equal(leader.SiloAddress, await account.Locate());
        Assert.False(read.IsCompleted);

        _store.Heal();
        Assert.Equal("new", await read);
        await _store.WaitUntilHealthyAsync();
        Assert.Equal(1, await account.Add(1));
    }

    [Fact]
    public async Task WithoutAMajority_NoGroupKeepsItsLeader_AndAWaitPrintsTheState()
    {
        _store.Isolate(cluster.Silos[0]);
        _store.Isolate(cluster.Silos[2]);

        // A leader would stay if grain calls, direct connections, HTTP requests or pulses still passed.
        await _store.WaitForAsync(async () => !(await _store.DescribeAsync()).Contains(": Leader", StringComparison.Ordinal));
        TimeSpan usual = _store.Timeout;
        _store.Timeout = TimeSpan.FromMilliseconds(50);
        TimeoutException timeout = await Assert.ThrowsAsync<TimeoutException>(() => _store.WaitUntilHealthyAsync());
        await Assert.ThrowsAsync<TimeoutException>(() => _store.GetLeaderAsync(_key));
        _store.Timeout = Timeout.InfiniteTimeSpan;
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => _store.WaitUntilHealthyAsync(new CancellationToken(canceled: true)));
        Task healthy = _store.WaitUntilHealthyAsync();
        _store.Timeout = usual;
        _store.Heal();
        await _store.WaitUntilHealthyAsync();
        await healthy;

        string[] parts = ["has no majority", "n1 (silo 0): isolated", "n2 (silo 1): running", "g1: voters n1, n2, n3", ", term "];
        Assert.All(parts, part => Assert.Contains(part, timeout.Message, StringComparison.Ordinal));
    }

    [Theory]
    [InlineData(WriteFailure.BeforeCommit, OperationOutcome.DidNotHappen, 1)]
    [InlineData(WriteFailure.AfterCommit, OperationOutcome.Unknown, 11)]
    public async Task FailedWrite_HitsOneGrainOnce(WriteFailure failure, OperationOutcome outcome, int stored)
    {
        await Account.Add(1);
        WriteFault fault = _store.FailNextWrite(Account, failure);
        await cluster.Client.GetGrain<IAccount>($"account/{_key}").Add(1);
        Assert.False(fault.HasOccurred);

        QuorleansStorageException error = await Assert.ThrowsAsync<QuorleansStorageException>(() => Account.Add(10));
        Assert.Equal(outcome, error.Outcome);
        Assert.True(fault.HasOccurred);
        Assert.Equal(stored, await Account.ReadStored());
        Assert.Equal(stored + 1, await Account.Add(1));
    }

    [Theory]
    [InlineData(WriteFailure.BeforeCommit, 1)]
    [InlineData(WriteFailure.AfterCommit, 0)]
    public async Task FailedClear_TakesEffectOnlyAfterItsCommit(WriteFailure failure, int stored)
    {
        await Account.Add(1);
        _store.FailNextWrite(Account, failure);
        await Assert.ThrowsAsync<QuorleansStorageException>(Account.Clear);
        Assert.Equal(stored, await Account.ReadStored());
    }

    [Fact]
    public async Task DisposedFault_HitsNoWrite()
    {
        WriteFault fault = _store.FailNextWrite(Account, WriteFailure.BeforeCommit);
        fault.Dispose();
        Assert.Equal(1, await Account.Add(1));
        Assert.False(fault.HasOccurred);
    }

    [Fact]
    public async Task NextWrite_AfterUnknownOutcomes_IsNoConflict()
    {
        for (int i = 0; i < 3; i++) _store.FailNextWrite(Account, WriteFailure.AfterCommit);
        for (int i = 0; i < 3; i++) await Assert.ThrowsAsync<QuorleansStorageException>(() => Account.Add(1));
        await Account.Add(1);
        Assert.Equal(4, await Account.ReadStored());
    }

    [Theory]
    [InlineData(WriteFailure.BeforeCommit, 10)]
    [InlineData(WriteFailure.AfterCommit, 20)]
    public async Task CarelessGrain_IsCaughtPayingTwice_ByAnUnknownOutcome(WriteFailure failure, int paid)
    {
        _store.FailNextWrite(Account, failure);
        await Account.PayCarelessly(10);
        Assert.Equal(paid, await Account.ReadStored());
    }

    [Theory]
    [InlineData(WriteFailure.BeforeCommit)]
    [InlineData(WriteFailure.AfterCommit)]
    public async Task CarefulGrain_PaysOnce(WriteFailure failure)
    {
        WriteFault fault = _store.FailNextWrite(Account, failure);
        await Account.PayCarefully("payment-1", 10);
        Assert.True(fault.HasOccurred);
        Assert.Equal(10, await Account.ReadStored());
    }

    [Fact]
    public async Task BadArguments_AreRefused()
    {
        ArgumentException unknown = await Assert.ThrowsAsync<ArgumentException>(() => _store.GetGroupLeaderAsync("g7"));
        Assert.Contains("members, ctl, g1", unknown.Message, StringComparison.Ordinal);
        await Assert.ThrowsAsync<ArgumentException>(() => _store.GetLeaderAsync(""));
        await Assert.ThrowsAsync<ArgumentException>(() => _store.CrashAsync(new InProcessSiloHandle { SiloAddress = SiloAddress.Zero }));
        Assert.Throws<ArgumentOutOfRangeException>(() => _store.FailNextWrite(Account, (WriteFailure)7));
        Assert.Throws<ArgumentOutOfRangeException>(() => _store.Timeout = TimeSpan.Zero);
    }

    private string MarkDisk(SiloHandle silo)
    {
        string file = Path.Combine(silo.Options().DataDirectory, silo.Options().Node!, $"{_key}.txt");
        File.WriteAllText(file, "");
        return file;
    }
}
