using Quorleans.KeyValue.Runs;

namespace Quorleans.KeyValue.Engine;

/// <summary>The rules for a nearly full disk. Only a whole merge frees the space of deleted items, and it needs space first.</summary>
internal static class DiskSpace
{
    /// <summary>A shard is rewritten on a full disk if this part of its files is dead. Smaller gains are not worth the writes.</summary>
    private const int LeastDeadPart = 32;

    /// <summary>The space to rewrite the shards one by one. A file with several runs is freed only with the last one.</summary>
    public static long ReserveFor(RunSet[] sets, long fileBytes)
    {
        long largest = 0, shared = 0;
        foreach (RunSet set in sets)
        {
            long own = 0;
            foreach (Run run in set.Runs)
            {
                if (run.Info.FileBytes > run.Info.Length) shared += run.Info.Length;
                else own += run.Info.Length;
            }

            largest = Math.Max(largest, own);
        }

        return largest + Math.Min(shared, MergePolicy.Fanout * fileBytes);
    }

    /// <summary>Estimates the space that a whole merge of a shard frees; 0 if it is not worth the merge.</summary>
    public static long GainOf(RunSet set)
    {
        long onDisk = 0, length = 0, bytes = 0;
        foreach (Run run in set.Runs)
            (onDisk, length, bytes) = (onDisk + run.Shape.DiskBytes, length + run.Info.Length, bytes + run.Info.Bytes);
        long dead = onDisk - length + (long)((double)length * (bytes - set.LiveBytes) / Math.Max(1, bytes));
        return dead * LeastDeadPart >= onDisk ? dead : 0;
    }
}
