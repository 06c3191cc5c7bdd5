using Quorleans.KeyValue.Engine;
using Quorleans.KeyValue.Runs;
using Quorleans.Raft.Node;

namespace Quorleans.Simulation;

// The files of stores whose items are on disk.
internal sealed partial class Checker
{
    private readonly Dictionary<StoreFiles, Work> _work = [];

    /// <summary>The run files of a replica's state and snapshots.</summary>
    internal static IEnumerable<string> RunFilesOf(Replica replica) => replica.Machine.Disk is StoreFiles { Current: { } current }
        ? replica.Catalog.AllFiles.Cast<Catalog>().Append(current).SelectMany(static catalog => catalog.Sets)
            .SelectMany(static set => set.Runs).Select(static run => run.Info.File)
        : [];

    /// <summary>Describes a run file that no replica names, or one that is named and missing; null if there is none.</summary>
    internal static string? FindStrayFile(IEnumerable<SimulatedNode> nodes)
    {
        foreach (SimulatedNode node in nodes)
        {
            if (node.Raft is not { } raft || node.HasStopped) continue;
            IEnumerable<Replica> replicas = raft.Groups.Select(group => node.ReplicaOf(group.Name)).OfType<Replica>();
            if (replicas.Any(static replica => replica.IsOlderCopy)) continue;
            SortedSet<string> files = new(replicas.SelectMany(RunFilesOf), StringComparer.Ordinal);
            files.RemoveWhere(name => node.Damaged.Contains(name) && !node.Disk.Exists(name));
            files.SymmetricExceptWith(node.Disk.List().Where(static name => name.StartsWith(RunStore.Prefix, StringComparison.Ordinal)));
            if (files.Min is { } stray) return $"{node.Name} has exactly the files that it names, unlike {stray}";
        }

        return null;
    }

    /// <summary>Whether a replica reports a file that was really damaged. It must neither stop for that nor lose a key.</summary>
    private static bool AcceptsDamage(SimulatedNode node, Exception reason) =>
        reason is InvalidOperationException && !reason.Message.Contains("are lost", StringComparison.Ordinal)
        && node.Damaged.Any(file => reason.Message.Contains(file, StringComparison.Ordinal));

    private void MarkFiles(Replica replica)
    {
        if (replica.Machine.Disk is not StoreFiles files) return;
        if (replica.IsBlocked) marks.Reached(replica.Health.HasNoState ? "repair: a manifest is lost" : "repair: an entry is blocked");
        if (files.Engine.Counters.Repairs.Value > 0) marks.Reached("repair: a shard is merged with copies");
        (Work before, Work now) =
            (_work.GetValueOrDefault(files), new Work(replica.Prefetcher.ApplyWaits, files.Merges, files.ReceivedBytes));
        if (now == before) return;
        _work[files] = now;
        if (now.ApplyWaits > before.ApplyWaits) marks.Reached("files: an entry waits for a cold key");
        if (now.Merges > before.Merges) marks.Reached("files: runs are merged");
        if (now.ReceivedBytes > before.ReceivedBytes) marks.Reached("files: a follower receives runs");
    }

    private readonly record struct Work(long ApplyWaits, long Merges, long ReceivedBytes);
}
