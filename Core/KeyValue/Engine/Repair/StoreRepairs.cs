using Quorleans.KeyValue.Runs;
using Quorleans.KeyValue.Store;
using Quorleans.Raft;

namespace Quorleans.KeyValue.Engine;

/// <summary>The damaged shards of a store. Damage is not stored: after a restart, the next read of the block finds it again.</summary>
internal sealed class StoreRepairs(StoreFiles files) : IDiskRepairs
{
    private Run[] _inputs = [];
    private bool _hasOrphans;

    /// <inheritdoc/>
    public bool MayAskPeers => files.Store.State.Version >= ClusterFormats.Repairs;

    /// <inheritdoc/>
    public IReadOnlyList<(int Part, Exception Reason)> FindDamaged()
    {
        List<(int, Exception)> damaged = [];
        for (int i = 0; i < files.Current?.Sets.Length; i++)
        {
            // The next checkpoint drops the runs of a shard that a move has replaced.
            if (files.Current.Sets[i] is { Damage: { } reason } set && files.Store.State.DataOf(i).Cache.Stored == set)
                damaged.Add((i, reason));
        }

        return damaged;
    }

    /// <inheritdoc/>
    public bool IsDamage(Exception failure) => failure is RunDamagedException;

    /// <inheritdoc/>
    public string? LossOf(Exception failure) => (failure as RunDamagedException)?.Run?.Loss;

    /// <inheritdoc/>
    public bool IsCurrent(Exception damage) =>
        damage is RunDamagedException { Run: { } run } && files.Current?.Sets.Any(set => set.Runs.Contains(run)) == true;

    /// <inheritdoc/>
    public void RestartReaders() => files.Store.RestartExports();

    /// <inheritdoc/>
    public IRepair Begin(int part, bool acceptsLoss)
    {
        _inputs = files.Current!.Sets[part].Runs;
        return new ShardRepair(files, part, acceptsLoss);
    }

    /// <inheritdoc/>
    public Func<byte[]>? Answer(ReadOnlyMemory<byte> question)
    {
        if (RangeCopy.DecodeQuestion(question.Span, files.ScrubParts) is not var (number, revision, range)) return null;
        Shard shard = files.Store.State.DataOf(number);
        var set = (RunSet?)shard.Cache.Stored;
        var reader = new RangeReader(shard.Clone(), set?.Runs ?? [], revision, files.Engine.CopyBytes)
        {
            TrustsCache = !shard.Cache.IsPartial,
        };
        (IDisposable? reference, bool wasIntact) = (set?.Retain(), set?.Damage is null);
        return () =>
        {
            using (reference)
            {
                byte[] copy = reader.Read(range).Encode();
                if (wasIntact && set?.Damage is { } found) files.OnDamaged(found);
                return copy;
            }
        };
    }

    /// <inheritdoc/>
    public void KeepOrphans()
    {
        _hasOrphans = true;
        files.Engine.StoresWithOrphans++;
    }

    /// <inheritdoc/>
    public void DropOrphans()
    {
        if (!_hasOrphans) return;
        _hasOrphans = false;
        if (--files.Engine.StoresWithOrphans == 0) files.DeleteAside(files.Engine.DeleteLeftovers);
    }

    /// <summary>Whether a repair reads a run. A merge of it would make the repair useless.</summary>
    public bool Uses(Run run) => Array.IndexOf(_inputs, run) >= 0;

    public void OnEnded() => _inputs = [];
}
