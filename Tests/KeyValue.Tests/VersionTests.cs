using Quorleans.Raft;
using static Quorleans.KeyValue.Tests.TestStore;

namespace Quorleans.KeyValue.Tests;

/// <summary>
/// The cluster version in the store's state. Two programs are simulated: transactions, which have a batch format of
/// their own, stand for what the later one adds.
/// </summary>
public sealed class VersionTests
{
    private static readonly ClusterFormats This = ClusterFormats.Own with { Highest = 2, WriteBatches = [1] }, Next = ClusterFormats.Own with { Highest = 3, WriteBatches = [1, 3] };
    private readonly TestStore _store = new(version: 2, formats: Next);

    [Fact]
    public void ALeader_RefusesANewerFormat_UntilTheVersionIsRaised()
    {
        Assert.Contains("cluster version 3", _store.Machine.Validate(Transaction(), isQuery: false), StringComparison.Ordinal);
        Assert.Equal(OperationStatus.Ok, _store.Apply1(1, Put(1, "k", "v")).Status);
        _store.ApplyPayload(RaiseVersion.Encode(3), wantResult: true);
        Assert.Null(_store.Machine.Validate(Transaction(), isQuery: false));
        Assert.Equal(OperationStatus.Ok, Assert.Single(Read(_store.ApplyPayload(Transaction(), wantResult: true))).Status);
    }

    [Fact]
    public void AnOlderProgram_StopsAtANewerEntry_AndSaysWhy()
    {
        var older = new TestStore(version: 2, formats: This);
        LogEntry entry = new(new LogIndex(1), new Term(1), EntryKind.Command, new LogTime(1000), Transaction());
        Assert.Contains("Upgrade it", Assert.Throws<InvariantViolationException>(() => older.Machine.Apply(entry, wantResult: false)).Message, StringComparison.Ordinal);
        entry = new(new LogIndex(1), new Term(1), EntryKind.Command, new LogTime(1000), RaiseVersion.Encode(3));
        Assert.Contains("knows up to 2", Assert.Throws<InvariantViolationException>(() => older.Machine.Apply(entry, wantResult: false)).Message, StringComparison.Ordinal);
    }

    [Fact]
    public void ASnapshot_CanBeReadByTheOlderProgram_UntilTheVersionIsRaised()
    {
        _store.Apply1(1, Put(1, "k", "v"));
        var older = new TestStore(version: 1, formats: This);
        older.RestoreFrom(_store.Snapshot());
        Assert.Equal((2, "v"), (older.Machine.ClusterVersion, older.Get("k").Value));
        _store.ApplyPayload(RaiseVersion.Encode(3), wantResult: false);
        Assert.Contains("Upgrade it", Assert.Throws<InvalidDataException>(() => older.RestoreFrom(_store.Snapshot())).Message, StringComparison.Ordinal);
    }

    [Fact]
    public void TheFirstVersion_WritesTheSnapshotsThatProgramsWithoutVersionsRead()
    {
        var first = new TestStore(version: ClusterFormats.First);
        Assert.Equal(3, first.Snapshot()[4]);
        first.RestoreFrom(first.Snapshot());
        Assert.Equal(ClusterFormats.First, first.Machine.ClusterVersion);
        first.ApplyPayload(RaiseVersion.Encode(2), wantResult: false);
        Assert.Equal(4, first.Snapshot()[4]);
    }

    [Fact]
    public void TheVersion_NeverFalls()
    {
        _store.ApplyPayload(RaiseVersion.Encode(3), wantResult: false);
        _store.ApplyPayload(RaiseVersion.Encode(2), wantResult: false);
        Assert.Equal(3, _store.Machine.ClusterVersion);
    }

    [Theory]
    [InlineData(new byte[] { RaiseVersion.FirstByte })]
    [InlineData(new byte[] { RaiseVersion.FirstByte, 0x80 })]
    [InlineData(new byte[] { RaiseVersion.FirstByte, 0x82, 0 })]
    public void ARaiseThatIsMalformed_IsRefused(byte[] payload) => Assert.Contains("malformed", _store.Machine.Validate(payload, isQuery: false), StringComparison.Ordinal);

    [Fact]
    public void TheVersionRises_WhenAllNodesHaveSpokenTheNextForSomeTime()
    {
        VersionWatch watch = new(settleMs: 100);
        Assert.Null(watch.Step(0, 1, []));
        Assert.Null(watch.Step(0, 1, [2, 2, 1]));
        Assert.Null(watch.Step(10, 1, [2, 2, 3]));
        // A node that does not answer may run the older program.
        Assert.Null(watch.Step(60, 1, [2, 0, 3]));
        Assert.Null(watch.Step(70, 1, [2, 2, 3]));
        Assert.Null(watch.Step(169, 1, [2, 2, 3]));
        Assert.Equal(2, watch.Step(170, 1, [2, 2, 3]));
        Assert.Null(watch.Step(171, 2, [2, 2, 3]));
    }

    private static byte[] Transaction()
    {
        var builder = new WriteBatchBuilder(KeyValueLimits.Default);
        builder.Begin(Client(5));
        Assert.True(builder.TryAdd(Transactions.Write(1, [], [Transactions.Put("k", "v")])));
        return builder.ToArray();
    }
}
