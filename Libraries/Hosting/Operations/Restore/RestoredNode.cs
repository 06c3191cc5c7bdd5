using Quorleans.KeyValue;
using Quorleans.KeyValue.Controller;
using Quorleans.KeyValue.Engine;
using Quorleans.Raft;
using Quorleans.Raft.Storage;

namespace Quorleans.Hosting;

/// <summary>Writes one node of a <see cref="RestorePlan"/>. The node's folder appears when it is complete.</summary>
/// <param name="folder">The full path of the data directory, which must be empty.</param>
/// <param name="node">The node's name.</param>
internal sealed class RestoredNode(string folder, string node)
{
    private long _keys, _bytes;

    /// <summary>Whether the directory is for an embedded cluster, which keeps the description beside its nodes.</summary>
    public bool IsEmbedded { get; init; }

    /// <summary>Receives the keys and bytes so far.</summary>
    public Action<long, long>? Progress { get; init; }

    /// <summary>Refuses a directory with anything but hidden files.</summary>
    /// <exception cref="ClusterException">It is not empty.</exception>
    public void RequireEmpty()
    {
        if (File.Exists(folder)) throw new ClusterException(ClusterError.DataDirectory, $"'{folder}' is a file; name a new directory.");
        IEnumerable<string> names = Directory.Exists(folder)
            ? new DirectoryInfo(folder).GetFileSystemInfos().Select(static one => one.Name)
            : [];
        if (names.FirstOrDefault(static name => !name.StartsWith('.') && name != "lost+found") is { } found)
            throw new ClusterException(
                ClusterError.DataDirectory, $"'{folder}' is not empty ({found}). Name a new directory, or move that away.");
    }

    /// <summary>Writes the node. After a failure nothing is left.</summary>
    /// <returns>The number of keys, and their bytes.</returns>
    /// <exception cref="ClusterException">The directory cannot be written.</exception>
    public async Task<(long Keys, long Bytes)> WriteAsync(RestorePlan plan, IRestoreSource source, CancellationToken cancellationToken)
    {
        RequireEmpty();
        string draft = Path.Combine(folder, DataFolder.Draft), target = Path.Combine(folder, node);
        try
        {
            DataFolder.Create(folder);
            // The lock shows whether a draft is that of a killed command.
            using FileStream alone = PrivateFiles.Open(draft + ".lock", FileMode.Create, FileAccess.Write, FileShare.None);
            try
            {
                if (Directory.Exists(draft)) Directory.Delete(draft, recursive: true);
                using (NodeDirectory directory = NodeDirectory.Open(draft, node, plan.Cluster.ClusterId))
                {
                    (directory.Identity with { NodeId = plan.DiskOf(node) }).Write(directory.Disk);
                }

                using (NodeDirectory directory = NodeDirectory.Open(draft, node, plan.Cluster.ClusterId))
                {
                    await WriteGroupsAsync(directory, plan, source, cancellationToken);
                }

                if (!IsEmbedded) ClusterFile.Write(draft, plan.Cluster);
                Directory.Move(draft, target);
                FileSync.SyncName(target);
                if (IsEmbedded) ClusterFile.Write(folder, plan.Cluster);
                return (_keys, _bytes);
            }
            finally
            {
                if (Directory.Exists(draft)) Directory.Delete(draft, recursive: true);
                alone.Close();
                File.Delete(alone.Name);
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or DiskException or NodeDirectoryException)
        {
            throw new ClusterException(ClusterError.DataDirectory, $"'{folder}' cannot be written: {e.Message}", e);
        }
    }

    private async Task WriteGroupsAsync(NodeDirectory directory, RestorePlan plan, IRestoreSource source, CancellationToken token)
    {
        ControllerStateMachine controller = plan.CreateController();
        int[] owners = [.. controller.Map.Shards.Select(static shard => shard.Owner)];
        List<Replica> replicas = [];
        foreach (RestoredGroup group in plan.Groups.Where(group => group.Nodes.Contains(node)).OrderBy(group => owners.IndexOf(group.Gid)))
        {
            using StoreImage image = new(directory.Disk, group.Gid, source.Shards, source.Limits, (ulong)Random.Shared.NextInt64());
            for (int shard = 0; shard < owners.Length; shard++)
            {
                if (owners[shard] == group.Gid) await CopyAsync(source, shard, plan.Revisions[shard], image, token);
                else image.LeaveTo(shard, new GroupRef(owners[shard], 1));
            }

            replicas.Add(WriteSnapshot(GroupNames.Of(group.Gid), group.Nodes, body => image.Complete(body, token)));
        }

        // The controller of a new cluster knows only the first group.
        if (plan.Groups is [var first, _, ..] && first.Nodes.Contains(node))
        {
            using ISnapshotView map = controller.Capture();
            replicas.Add(WriteSnapshot(GroupNames.Controller, first.Nodes, body => map.WriteTo(body, token)));
        }

        WriteLog(directory, replicas);

        Replica WriteSnapshot(string name, string[] nodes, Action<Stream> write)
        {
            GroupId group = new(name, 1);
            Membership members = Membership.Initial(nodes.Select(one => (one, plan.DiskOf(one))));
            SnapshotMetadata snapshot = new(new LogIndex(StoreImage.Index), new Term(1), default, members);
            using SnapshotWriter file = new SnapshotStore(directory.Disk).Create(group, snapshot);
            write(file.Body);
            return new Replica(group, members.Voters.Single(voter => voter.Node == node).Id, snapshot, file.Commit());
        }
    }

    private async Task CopyAsync(IRestoreSource source, int shard, long revision, StoreImage image, CancellationToken cancellationToken)
    {
        image.Begin(shard, revision);
        await foreach (RestoredItem item in source.ReadAsync(shard, revision, cancellationToken))
        {
            image.Add(item.Key.Span, item.Value.Span, item.Version, item.LifetimeMs);

            // The records that the restore itself adds do not count.
            if (!ArchiveContent.Includes(item.Key.Span)) continue;
            _keys++;
            _bytes += item.Key.Length + item.Value.Length;
            Progress?.Invoke(_keys, _bytes);
        }
    }

    private static void WriteLog(NodeDirectory directory, List<Replica> replicas)
    {
        using OfflineLog offline = new(directory);
        foreach ((GroupId group, MemberId self, SnapshotMetadata snapshot, string file) in replicas)
        {
            LogGroup log = offline.Log.OpenGroup(group, self, snapshot.Membership);
            offline.Log.SetHardState(log, new HardState(snapshot.Term, MemberId.None, default));
            offline.Log.SnapshotTaken(log, snapshot, file, installed: true);
            offline.Flush();
            ReplicaLedger.Read(directory.Disk).Note(new LedgerEntry(group.Name, group.Incarnation, self.Value, Removed: false));
        }
    }

    private sealed record Replica(GroupId Group, MemberId Self, SnapshotMetadata Snapshot, string File);
}
