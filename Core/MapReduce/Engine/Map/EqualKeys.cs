namespace Quorleans.MapReduce.Engine;

/// <summary>Brings the keys that a typed job's order takes as equal to one reduce task, or warns that they may not meet.</summary>
internal static class EqualKeys
{
    public const string Warning = "warning: map tasks that may have separated different keys which the KeyOrder takes as equal; "
        + "if there are such keys, use --reducers 1 or TotalOrder";

    /// <summary>The partitioner that replaces the job's own; null if that one stays.</summary>
    public static IPartitioner? PartitionerOf(JobDefinition job, int reducers) =>
        !job.TotalOrder && MayBeSeparated(job, job.Partitioner, reducers) ? ((ITypedOrder)job.KeyOrder!).Partitioner : null;

    /// <summary>Whether equal keys may get different partitions. With a grouping, the order does not decide which keys meet.</summary>
    public static bool MayBeSeparated(JobDefinition job, IPartitioner partitioner, int reducers) =>
        reducers > 1 && partitioner is HashPartitioner && job is { Grouping: null, KeyOrder: ITypedOrder { MayJoinKeys: true } };
}
