using Quorleans.KeyValue.Runs;
using Quorleans.KeyValue.Store;
using Quorleans.Raft;

namespace Quorleans.KeyValue.Engine;

/// <summary>Merges adjacent runs of a shard. It changes no item, so the replicas of a group merge independently.</summary>
internal sealed class ShardMerge : IMerge
{
    private readonly StoreFiles _files;
    private readonly int _shard;
    private readonly Run[] _inputs;
    private readonly RunMerge _merge;
    private readonly bool _isWhole, _isLong;
    private Run? _output;

    public ShardMerge(StoreFiles files, int shard, RunSet set, MergePlan plan)
    {
        (_files, _shard, _inputs, _isWhole) = (files, shard, set.Runs[plan.Start..(plan.Start + plan.Count)], plan.IsWhole);
        _merge = new RunMerge(files.Owner, set.Runs, plan);
        _isLong = InputBytes > files.Engine.LongMergeBytes;
        if (_isLong) files.Engine.HasLongMerge = true;
    }

    /// <summary>The length of the inputs.</summary>
    public long InputBytes => _merge.InputBytes;

    /// <summary>Whether a run is among the inputs.</summary>
    public bool Uses(Run run) => Array.IndexOf(_inputs, run) >= 0;

    /// <inheritdoc/>
    public void Run(CancellationToken cancellationToken)
    {
        EventLoop.RequireOutside();
        try
        {
            using (_merge) _output = _merge.Finish(cancellationToken);
        }
        catch (RunDamagedException e)
        {
            _files.OnDamaged(e);
            throw;
        }
    }

    /// <inheritdoc/>
    public void Complete()
    {
        // A move or a leader's snapshot may have replaced the shard meanwhile. Otherwise its runs have only got newer ones on top.
        if (_files.Current is not { } current) return;
        RunSet old = current.Sets[_shard];
        int start = Array.IndexOf(old.Runs, _inputs[0]);
        if (start < 0 || !old.Runs.Skip(start).Take(_inputs.Length).SequenceEqual(_inputs)) return;

        Run output = _output!;
        Run[] merged = output.Info.Length > 0 ? [output] : [];
        Run[] runs = [.. old.Runs[..start], .. merged, .. old.Runs[(start + _inputs.Length)..]];
        long baseIndex = _isWhole ? Math.Max(old.BaseIndex, output.Info.LastRevision) : old.BaseIndex;
        RunSet[] sets = [.. current.Sets];
        sets[_shard] = new RunSet(_files, runs, baseIndex, old.LiveBytes, old.HighestKey) { Sums = old.Sums };
        Shard shard = _files.Store.State.DataOf(_shard);
        if (shard.Stored == old) shard.Stored = sets[_shard];
        _files.Replace(new Catalog(_files, sets, current.Index) { MergedBytes = current.MergedBytes + InputBytes });
        (_files.Merges, _files.MergedBytes) = (_files.Merges + 1, _files.MergedBytes + output.Info.Length);
        _files.Engine.Counters.Merges.Add(1);
        _files.Engine.Counters.MergedBytes.Add(output.Info.Length);
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        if (_isLong) _files.Engine.HasLongMerge = false;
        _output?.Release();
        _files.OnEnded(this);
        _files.DeleteUnused();
    }
}
