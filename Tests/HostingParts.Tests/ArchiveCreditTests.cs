using Microsoft.Extensions.Time.Testing;
using Quorleans.Grains.Watching;
using Quorleans.KeyValue;
using Quorleans.KeyValue.Store;
using Quorleans.Raft;

namespace Quorleans.HostingParts.Tests;

/// <summary>A node's window of 400 kB, with a real store, and the archive's reports.</summary>
public sealed class ArchiveCreditTests : IDisposable
{
    private readonly FakeTimeProvider _time = new();
    private readonly NodeWatches _watches;
    private readonly KeyValueStateMachine _store;
    private long _revision;

    public ArchiveCreditTests()
    {
        _watches = new NodeWatches(1, 400_000, _time, static _ => null) { History = 1, ClusterVersion = static () => 7 };
        _store = new KeyValueStateMachine(ShardFunction.HashTag(1), KeyValueLimits.Default) { Changed = _watches.Take };
    }

    public void Dispose() => _watches.Dispose();

    [Fact]
    public void Credit_EndsAtAQuarterOfTheWindow_OnlyOnceThereIsAnArchive()
    {
        Write(5);
        Assert.False(_watches.Credit.IsExhausted);
        Report(read: 1);
        Assert.True(_watches.Credit.IsExhausted);
        Report(read: 2);
        Assert.False(_watches.Credit.IsExhausted);
        Write(1);
        Assert.True(_watches.Credit.IsExhausted);
    }

    [Fact]
    public void Archive_ThatIsSilent_HoldsNoWrites_UntilItReportsAgain()
    {
        Report(read: 0);
        _time.Advance(TimeSpan.FromHours(1));
        Write(6);
        Assert.True(_watches.Credit.IsExhausted);
        _time.Advance(ArchiveCredit.LongestSilence);
        Assert.False(_watches.Credit.IsExhausted);
        Report(read: 1);
        Assert.True(_watches.Credit.IsExhausted);
    }

    [Fact]
    public void EmptyReport_ReleasesTheWrites()
    {
        Report(read: 0);
        Write(6);
        Assert.True(_watches.Credit.IsExhausted);
        _watches.OnArchived([]);
        Assert.False(_watches.Credit.IsExhausted);
    }

    private void Report(long read) =>
        _watches.OnArchived(ChangesRequest.Encode(0, KeyRanges.Of([KeyRange.All]), [new(new ShardId(0), PositionKind.After, read)]));

    private void Write(int values)
    {
        for (; values > 0; values--)
        {
            WriteBatchBuilder batch = new(KeyValueLimits.Default);
            batch.Begin(new ClientId(1));
            batch.TryAdd(new() { Kind = OperationKind.Put, Sequence = ++_revision, Key = new byte[1], Value = new byte[30_000] });
            _store.Apply(new LogEntry(new LogIndex(_revision), new Term(1), EntryKind.Command, default, batch.ToArray()), false);
        }
    }
}
