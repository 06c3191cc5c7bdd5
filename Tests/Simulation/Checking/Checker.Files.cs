using Quorleans.KeyValue.Engine;
using Quorleans.KeyValue.Runs;
using Quorleans.Raft.Node;

namespace Quorleans.Simulation;

// The files of stores whose items are on disk.
internal sealed partial class Checker
{
    private readonly Dictionary<StoreFiles, Work> _work = [];

    /// <summary>The run files that were damaged at rest.</summary>
    internal HashSet<string> DamagedRuns { get; } = [];

    /// <summary>Describes a run file that no replica names, or one that is named and missing; null if there is none.</summary>
    internal static string? FindStrayFile(IEnumerable<SimulatedNode> nodes)
    {
        foreach (SimulatedNode node in nodes)
        {
            if (node.Raft is not { } raft || node.HasStopped) continue;
            SortedSet<string> files = new(StringComparer.Ordinal);
            foreach (Replica replica in raft.Groups.Select(group => node.ReplicaOf(group.Name)).OfType<Replica>())
            {
                if (replica.Machine.Disk is not StoreFiles { Current: { } current }) continue;
                foreach (Catalog catalog in replica.SnapshotFiles.Cast<Catalog>().Append(current))
                    files.UnionWith(catalog.Sets.SelectMany(static set => set.Runs).Select(static run => run.Info.File));
            }

            files.SymmetricExceptWith(node.Disk.List().Where(static name => name.StartsWith(RunStore.Prefix, StringComparison.Ordinal)));
            if (files.Min is { } stray) return $"{node.Name} has exactly the files that it names, unlike {stray}";
        }

        return null;
    }

    /// <summary>Whether a replica has stopped for a file that was really damaged. Damage in any other file is a violation.</summary>
    private bool AcceptsDamage(SimulatedNode node, Exception reason)
    {
        // A replica that its group cannot do without does not stop. It only logs the file's name.
        bool isInjected = (reason as RunDamagedException ?? reason.InnerException as RunDamagedException) is { } damage
            ? DamagedRuns.Contains(damage.File)
            : DamagedRuns.Any(file => reason.Message.Contains($"{file}' is damaged", StringComparison.Ordinal));
        if (!isInjected || !GoneDisks.Contains(node.NodeId)) return false;
        Lost.Add(node);
        return true;
    }

    private void MarkFiles(Replica replica)
    {
        if (replica.Machine.Disk is not StoreFiles files) return;
        (Work before, Work now) = (_work.GetValueOrDefault(files), new Work(replica.ApplyWaits, files.Merges, files.ReceivedBytes));
        if (now == before) return;
        _work[files] = now;
        if (now.ApplyWaits > before.ApplyWaits) marks.Reached("files: an entry waits for a cold key");
        if (now.Merges > before.Merges) marks.Reached("files: runs are merged");
        if (now.ReceivedBytes > before.ReceivedBytes) marks.Reached("files: a follower receives runs");
    }

    private readonly record struct Work(long ApplyWaits, long Merges, long ReceivedBytes);
}
