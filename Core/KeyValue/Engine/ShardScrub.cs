using Quorleans.KeyValue.Runs;
using Quorleans.Raft;

namespace Quorleans.KeyValue.Engine;

/// <summary>
/// Checks each run of a shard, and then compares their live items with the shard's sums. The sums come from the applied entries, so they
/// also reveal a merge or a transfer that wrote wrong items with valid checksums.
/// </summary>
internal sealed class ShardScrub(StoreFiles files, int shard, RunSet set) : IScrub
{
    private readonly IDisposable _reference = set.Retain();
    private RunScrub? _run;
    private RunCursor? _items;
    private ItemSums _sums;
    private int _checkedRuns;

    /// <inheritdoc/>
    public bool Check(long bytes)
    {
        EventLoop.RequireOutside();
        long left = bytes;
        try
        {
            if (!CheckRuns(ref left) || !CheckSums(ref left)) return false;
            files.Engine.Counters.ScrubbedShards.Add(1);
            return true;
        }
        catch (RunDamagedException e)
        {
            files.OnDamaged(e);
            throw;
        }
        finally
        {
            files.Engine.Counters.ScrubbedBytes.Add(bytes - left);
        }
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _run?.Dispose();
        _items?.Dispose();
        _reference.Dispose();
    }

    private bool CheckRuns(ref long left)
    {
        for (; _checkedRuns < set.Runs.Length; _checkedRuns++)
        {
            if (left <= 0) return false;
            _run ??= new RunScrub(set.Runs[_checkedRuns]);
            long before = _run.BytesPassed;
            bool isDone = _run.Step(left);
            left -= _run.BytesPassed - before;
            if (!isDone) return false;
            _run.Dispose();
            _run = null;
        }

        return true;
    }

    private bool CheckSums(ref long left)
    {
        RunCursor items = _items ??= RunCursor.Whole(set.Runs);
        while (true)
        {
            if (left <= 0) return false;
            long before = items.BytesPassed;
            bool exists = items.MoveNext();
            left -= items.BytesPassed - before;
            if (!exists) break;
            if (!items.IsMark) _sums = new ItemSums(_sums.Keys + 1, _sums.Bytes + items.Key.Length + items.Length, _sums.Hash + items.Hash);
        }

        if (_sums == set.Sums) return true;
        throw set.Runs[0].Damaged(0, $"this run and the older ones of shard {shard} have {_sums}, but the manifest has {set.Sums}");
    }
}
