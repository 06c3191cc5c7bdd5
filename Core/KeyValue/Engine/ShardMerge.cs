using Quorleans.KeyValue.Runs;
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
        _merge = new RunMerge(files.Owner, set.Runs, plan, files.Format);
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
        Run output = _output!;
        if (!_files.ReplaceRuns(_shard, _inputs, output, _isWhole)) return;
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
