namespace Quorleans.Raft.Node;

/// <summary>A scheduler with threads for reads that wait for the disk. Such reads must not block the application's thread pool.</summary>
internal interface IDiskScheduler : INodeScheduler
{
    /// <summary>Runs a read of a few items, for which an entry or a client waits. It handles its own errors.</summary>
    void RunFetch(Action read);

    /// <summary>Runs a scan, which must not delay the fetches. It handles its own errors.</summary>
    void RunColdRead(Action read);

    /// <summary>Runs a merge of files, which may take minutes. It handles its own errors.</summary>
    void RunMerge(Action merge) => RunAside(merge);
}
