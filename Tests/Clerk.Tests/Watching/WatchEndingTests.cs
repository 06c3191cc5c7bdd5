using System.Text;
using Quorleans.KeyValue;
using Xunit;

namespace Quorleans.Clerk.Tests.Watching;

/// <summary>Watches whose cluster is replaced, refuses their user, or lacks a group. Real stores, in virtual time.</summary>
public sealed class WatchEndingTests
{
    /// <summary>The token of the prefix <c>k</c> in an empty store, in the format of commit c20f92d4.</summary>
    private const string EarlierToken = "AX1yL6BgmPAnAwAAAA";

    // Longer than a poll waits at a node that has forgotten it.
    private const int SettleMs = 15_000;
    private static readonly WatchRequest Keys = new() { Prefix = "k"u8.ToArray() }, Restarting = Keys with { RestartsWhenBehind = true };
    private readonly WatchWorld _world = new(new Random(1), windowBytes: 32 << 20);
    private readonly WatchClient _client;

    public WatchEndingTests() => _client = new WatchClient(_world, timeoutMs: 10_000);

    /// <summary>The new cluster is behind the watch's revision, at it, or beyond it.</summary>
    public static TheoryData<int> NewWrites => [1, 6, 9];

    [Theory]
    [MemberData(nameof(NewWrites))]
    public void RunningWatch_EndsOrRestarts_WhenTheClusterIsReplaced(int writes)
    {
        WatchClient.Consumer ending = Begin(Keys), restarting = Begin(Restarting);
        Put(6, "old");
        Run(ending, restarting);
        restarting.Events.Clear();
        _world.Replace();
        Put(writes, "new");
        Run(ending, restarting);

        AssertOtherHistory(ending);
        Assert.DoesNotContain(ending.Events, static next => next.Value.StartsWith("new", StringComparison.Ordinal));
        Assert.Equal(["Restart", $"State new{writes}", "Ready"], Seen(restarting));
        Put(1, "later");
        Run(restarting);
        Assert.Equal("Put later1", Seen(restarting)[^1]);
        Assert.Equal(["Ready"], Seen(Begin(Keys with { Continuation = restarting.Continuation })));
        AssertOtherHistory(Begin(Keys with { Continuation = ending.Continuation }));
    }

    [Theory]
    [MemberData(nameof(NewWrites))]
    public void Token_EndsOrRestartsItsWatch_InAnotherHistory(int writes)
    {
        WatchClient.Consumer first = Begin(Keys);
        Put(6, "old");
        Run(first);
        string token = first.Continuation!;
        first.End();
        _world.Replace();
        Put(writes, "new");

        // The first client has known the former cluster.
        foreach (WatchClient client in (WatchClient[])[_client, new WatchClient(_world)])
        {
            WatchClient.Consumer ending = client.Add(Keys with { Continuation = token });
            WatchClient.Consumer restarting = client.Add(Restarting with { Continuation = token });
            Run(ending, restarting);
            AssertOtherHistory(ending);
            Assert.Empty(ending.Events);
            Assert.Equal(["Restart", $"State new{writes}", "Ready"], Seen(restarting));
        }
    }

    [Fact]
    public void ForeignToken_DoesNotDisturbOtherWatches()
    {
        WatchClient.Consumer first = Begin(Keys);
        string token = first.Continuation!;
        first.End();
        _world.Replace();
        WatchClient.Consumer running = Begin(Keys);
        AssertOtherHistory(Begin(Keys with { Continuation = token }));
        Put(1, "new");
        Run(running);
        Assert.Equal(["Ready", "Put new1"], Seen(running));
    }

    [Fact]
    public void Token_KeepsItsHistory_WhenTheConsumerTakesOldEventsLate()
    {
        WatchClient.Consumer slow = Begin(Restarting);
        Put(2, "old");
        Run();
        _world.Replace();
        Put(5, "new");
        Run();
        slow.Consume(1);
        Assert.Equal(["Ready", "Put old1"], Seen(slow));
        AssertOtherHistory(Begin(Keys with { Continuation = slow.Continuation }));
    }

    [Fact]
    public void RestingWatch_Ends_WhenTheClusterIsReplaced()
    {
        WatchClient.Consumer slow = Begin(Keys);
        PutMoreThanAWatchBuffers();
        _world.Replace();
        Put(400, "new");
        Run(slow);
        AssertOtherHistory(slow);
        Assert.DoesNotContain(slow.Events, static next => next.Value.StartsWith("new", StringComparison.Ordinal));
    }

    [Fact]
    public void Token_Continues_AfterAllNodesHaveRestarted()
    {
        WatchClient.Consumer first = Begin(Keys);
        Put(2, "v");
        foreach (WatchWorld.Node node in _world.Nodes) node.Restart(hasSnapshot: false);
        WatchClient.Consumer next = new WatchClient(_world).Add(Keys with { Continuation = first.Continuation });
        Run(next);
        Assert.Equal(["Put v1", "Put v2", "Ready"], Seen(next));
    }

    [Fact]
    public void RollingUpgrade_KeepsWatchesAndTokens_AndTokensNameTheHistoryAfterIt()
    {
        (_world.History, _world.ClusterVersion) = (0, 0);
        WatchClient.Consumer running = Begin(Keys);
        foreach (long history in (long[])[0, 7, 0, 7])
        {
            (_world.History, _world.ClusterVersion) = (history, history == 0 ? 0 : ClusterFormats.WatchHistory - 1);
            Run(running);
            Assert.Equal(EarlierToken, running.Continuation);
        }

        _world.ClusterVersion = ClusterFormats.WatchHistory;
        Put(2, "v");
        WatchClient.Consumer resumed = Begin(Keys with { Continuation = EarlierToken });
        Run(running);
        Assert.Equal(["Ready", "Put v1", "Put v2"], Seen(running));
        Assert.Equal(["Put v1", "Put v2", "Ready"], Seen(resumed));

        _world.Replace();
        Put(3, "new");
        Run(running, resumed);
        AssertOtherHistory(running);
        AssertOtherHistory(resumed);
        AssertOtherHistory(Begin(Keys with { Continuation = resumed.Continuation }));
    }

    [Fact]
    public void TokenWithoutHistory_RestartsItsWatch_WhenItIsAheadOfTheCluster()
    {
        _world.ClusterVersion = ClusterFormats.WatchHistory - 1;
        WatchClient.Consumer first = Begin(Keys);
        Put(6, "old");
        Run(first);
        _world.Replace();
        Put(1, "new");
        Assert.Equal(["Restart", "State new1", "Ready"], Seen(Begin(Restarting with { Continuation = first.Continuation })));
    }

    [Fact]
    public void ResumedWatch_HasItsToken_BeforeItsFirstEvent()
    {
        string token = Begin(Keys).Continuation!;
        Assert.Null(_client.Add(Keys).Continuation);
        foreach (WatchWorld.Node node in _world.Nodes) node.IsUp = false;
        WatchClient.Consumer resumed = _client.Add(Keys with { Continuation = token });
        Assert.Equal(token, resumed.Continuation);
        Run(resumed);
        Assert.Equal((ClerkError.DeadlineExceeded, token), (resumed.Member.Error, resumed.Continuation));
    }

    [Fact]
    public void Watches_EndWithTheReason_WhenTheUserIsRefused()
    {
        WatchClient.Consumer first = Begin(Keys), second = Begin(Restarting);
        _world.Refusal = "The user app does not exist.";
        foreach (WatchClient.Consumer watch in (WatchClient.Consumer[])[Begin(Keys), first, second])
        {
            Assert.Equal(ClerkError.Invalid, watch.Member.Error);
            Assert.Contains(_world.Refusal, watch.Member.ErrorMessage, StringComparison.Ordinal);
        }

        int polls = _client.Polls;
        Put(1, "v");
        Run();
        Assert.Equal(polls, _client.Polls);
        _world.Refusal = null;
        Assert.Equal(["Put v1", "Ready"], Seen(Begin(Keys with { Continuation = first.Continuation })));
    }

    [Theory]
    [InlineData(WatchStart.Now)]
    [InlineData(WatchStart.State)]
    public void Lock_BlocksOnlyWatchesOfItsKey_AndTheErrorNamesIt(WatchStart start)
    {
        _world.Lock("{t}locked");
        Assert.Equal(["Ready"], Seen(Begin(new WatchRequest { Key = Encoding.UTF8.GetBytes("{t}other"), Start = start })));
        WatchMember blocked = Begin(new WatchRequest { Prefix = Encoding.UTF8.GetBytes("{t}"), Start = start }).Member;
        Assert.Equal(ClerkError.DeadlineExceeded, blocked.Error);
        Assert.Contains($"has locked a watched key in shard {WatchWorld.ShardOf("{t}")}", blocked.ErrorMessage, StringComparison.Ordinal);
    }

    [Fact]
    public void SlowWatch_CatchesUp_WhileAWatchedKeyIsLocked()
    {
        WatchClient.Consumer slow = Begin(Keys);
        _world.Lock("k{t}locked");
        int written = PutMoreThanAWatchBuffers();
        for (int i = 0; i < 10; i++) Run(slow);
        Assert.Equal(1 + written, slow.Events.Count);
    }

    [Fact]
    public void Error_NamesTheShard_WhenItsGroupHasNoMajority()
    {
        foreach (WatchWorld.Node node in _world.Nodes) node.IsCut = true;
        string message = Begin(new WatchRequest { Key = "k"u8.ToArray() }).Member.ErrorMessage!;
        Assert.Contains($"no node serves shard {WatchWorld.ShardOf("k")}, whose group", message, StringComparison.Ordinal);
        Assert.DoesNotContain("program", message, StringComparison.Ordinal);
    }

    private static void AssertOtherHistory(WatchClient.Consumer watch)
    {
        Assert.Equal(ClerkError.WatchFellBehind, watch.Member.Error);
        Assert.Contains("another cluster", watch.Member.ErrorMessage, StringComparison.Ordinal);
    }

    private static string[] Seen(WatchClient.Consumer watch) => [.. watch.Events.Select(static next => $"{next.Kind} {next.Value}".Trim())];

    private WatchClient.Consumer Begin(WatchRequest request)
    {
        WatchClient.Consumer watch = _client.Add(request);
        Run(watch);
        return watch;
    }

    private void Put(int count, string value)
    {
        for (int i = 1; i <= count; i++) _world.Write(OperationKind.Put, "k{t}", $"{value}{i}");
    }

    private int PutMoreThanAWatchBuffers()
    {
        const int Count = 60;
        Put(Count, new string('x', 100_000));
        Run();
        return Count;
    }

    private void Run(params WatchClient.Consumer[] consumers)
    {
        foreach (WatchWorld.Node node in _world.Nodes) node.Apply(int.MaxValue);
        for (int i = 0; i < 2; i++)
        {
            _world.Time.RunUntil(_world.Time.NowMs + SettleMs);
            foreach (WatchClient.Consumer consumer in consumers) consumer.Consume();
        }
    }
}
