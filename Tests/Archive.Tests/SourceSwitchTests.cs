using System.Text;
using System.Text.Json;
using Quorleans.KeyValue;

namespace Quorleans.Archive.Tests;

/// <summary>A run that begins with the windows for watches, and switches to the tails when the store starts them.</summary>
public sealed class SourceSwitchTests
{
    private static readonly KeyRules AllKeys = new(ArchivedKeys.Includes, static _ => 0);
    private readonly ModelCluster _cluster = new(Guid.NewGuid());
    private ChangeCollector _collector = null!;
    private long _nowMs = ModelStore.StartMs;

    [Fact]
    public async Task Switch_StoresEachChangeOnce_AndChangesTheFormatBetweenTwoSegments()
    {
        Batch ofWindows = await SwitchAsync("after the cut");
        Assert.Equal(["after the cut", "before the tails", "in the tails"], KeysOf(ofWindows));
        Assert.Null(ofWindows.Header.Chains);
        Assert.Null(ofWindows.Trim);
        Assert.Null(CutOf(ofWindows).Digests);

        Put("after the switch");
        Cut cut = await AddCutAsync();
        Batch ofTails = ProveAndCollect();
        Assert.Equal(["after the switch"], KeysOf(ofTails));
        Assert.Equal(ofWindows.Header.Run, ofTails.Header.Run);
        Assert.Equal(ofWindows.Header.To, ofTails.Header.From);
        Assert.Equal(cut.Revisions, ofTails.Trim);
        Assert.Equal(cut.Digests, CutOf(ofTails).Digests);

        // The next writer must find the chains that were adopted at the switch.
        TakeOver(ofTails.Header);
        Put("after the takeover");
        await AddCutAsync();
        Assert.Equal(["after the takeover"], KeysOf(ProveAndCollect()));
    }

    [Fact]
    public async Task Switch_OfAnIdleStore_AsksForOneEarlyCut()
    {
        await SwitchAsync();
        Assert.Equal(ChangeCollector.CutEveryMs, _collector.TimeUntilCut(_nowMs));
        await AddCutAsync();

        // The cut needs no further change, but no shard has shown its chain yet. Until then the store does not count as idle.
        Assert.Null(_collector.TrySeal());
        Assert.Equal(ChangeCollector.CutEveryMs, _collector.TimeUntilCut(_nowMs));
        Assert.NotNull(Collect()?.Header.Chains);
        Assert.Equal(ChangeCollector.IdleCutEveryMs, _collector.TimeUntilCut(_nowMs));
    }

    [Fact]
    public async Task Takeover_BeforeTheFirstSegmentFromTails_SwitchesAgain()
    {
        TakeOver((await SwitchAsync()).Header);
        Assert.False(_collector.UsesTails);
        Put("after the takeover");
        await AddCutAsync();
        Assert.Equal(["after the takeover"], KeysOf(Collect()!));
        Assert.True(_collector.UsesTails);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Tails_ThatStopAfterTheSwitch_EndTheRun(bool isSeenByACut)
    {
        await SwitchAsync();
        Assert.True(_cluster.Apply(TailCommand.Stop.Encode()));
        if (isSeenByACut) await AddCutAsync();
        else Collect();
        Assert.Contains("has stopped keeping its changes", _collector.Gap);
    }

    private static string[] KeysOf(Batch batch) =>
    [
        .. batch.Blocks.Where(static block => block.Info.FirstShard != BlockInfo.OfCuts)
            .SelectMany(static block => Change.ReadAll(Block.Decompress(block.Bytes)))
            .Select(static change => Encoding.ASCII.GetString(change.Key.Span)).Order(StringComparer.Ordinal),
    ];

    private static Cut CutOf(Batch batch) =>
        Assert.Single(JsonSerializer.Deserialize<Cut[]>(Block.Decompress(batch.Blocks[^1].Bytes), JsonSerializerOptions.Web)!);

    /// <summary>Begins a run, starts the tails, and returns the last batch from the windows.</summary>
    /// <param name="laterKeys">Keys that are written after that batch's cut. Both sources deliver them.</param>
    private async Task<Batch> SwitchAsync(params string[] laterKeys)
    {
        TakeOver(ChangeCollector.NewRun(await ReadCutAsync(), gap: null));
        await AddCutAsync();
        Assert.NotNull(Collect());

        Put("before the tails");
        Assert.True(_cluster.Apply(TailCommand.Start(1, 1_000).Encode()));
        Put("in the tails");
        await AddCutAsync();
        foreach (string key in laterKeys) Put(key);
        Assert.False(_collector.UsesTails);

        Batch? batch = Collect();
        Assert.True(_collector.UsesTails);
        return batch!;
    }

    private void TakeOver(ObjectHeader last) => _collector = new ChangeCollector(last, "n1", AllKeys, _nowMs);

    private void Put(string key) => _cluster.Write(key, OperationKind.Put, "value");

    private async Task<Cut> ReadCutAsync()
    {
        (Cut? cut, _) = await new ModelNode(_cluster, "n1").TryCutAsync(default);
        return cut!;
    }

    private async Task<Cut> AddCutAsync()
    {
        _nowMs += ChangeCollector.CutEveryMs;
        Cut cut = await ReadCutAsync();
        _collector.Add(cut, _nowMs, _nowMs, _nowMs);
        return cut;
    }

    private Batch? Collect()
    {
        foreach (ChangeCollector.Question question in _collector.Ask(_nowMs))
            _collector.Take(question, _cluster.ReadChanges(question.Request), _nowMs, _nowMs);
        return _collector.TrySeal();
    }

    // The first round with tails only compares their chains.
    private Batch ProveAndCollect()
    {
        Assert.Null(Collect());
        return Assert.IsType<Batch>(Collect());
    }
}
