using Quorleans.Archive;
using Quorleans.Clerk;
using Quorleans.Grains.Raft;
using Quorleans.KeyValue;
using Quorleans.KeyValue.Engine;
using Quorleans.Providers.States;
using Quorleans.Raft;
using Quorleans.Raft.Storage;

namespace Quorleans.Hosting;

/// <summary>Writes a restore point as the data of a new cluster's only node. The node's folder appears when it is complete.</summary>
/// <param name="folder">The full path of the data directory, which must be empty.</param>
/// <param name="node">The node's name.</param>
internal sealed class RestoredNode(string folder, string node)
{
    // The original may have given out versions that its archive lacks. No shard makes so many changes between two uploads.
    private const long Leap = 1L << 32;

    /// <summary>Whether the cluster may continue the archive.</summary>
    public bool Adopts { get; init; }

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
    public async Task<(long Keys, long Bytes)> WriteAsync(ArchiveReader archive, RestorePoint point, CancellationToken cancellationToken)
    {
        RequireEmpty();
        string draft = Path.Combine(folder, DataFolder.Draft), target = Path.Combine(folder, node);
        long[] highest = await archive.FindHighestAsync(point, cancellationToken);
        try
        {
            DataFolder.Create(folder);
            // The lock shows whether a draft is that of a killed command.
            using FileStream alone = PrivateFiles.Open(draft + ".lock", FileMode.Create, FileAccess.Write, FileShare.None);
            try
            {
                if (Directory.Exists(draft)) Directory.Delete(draft, recursive: true);
                (long, long) size;
                ClusterDescription cluster;
                using (NodeDirectory directory = NodeDirectory.Open(draft, node, Guid.NewGuid()))
                {
                    size = await WriteStoreAsync(directory, point, highest, cancellationToken);
                    ClusterNode[] only = [new(node, directory.Identity.NodeId)];
                    cluster = new()
                    {
                        ClusterId = directory.Identity.ClusterId, Nodes = only, Members = only, ShardFunction = point.Base.ShardFunction,
                        Limits = point.Base.Limits,
                    };
                }

                if (!IsEmbedded) ClusterFile.Write(draft, cluster);
                Directory.Move(draft, target);
                FileSync.SyncName(target);
                if (IsEmbedded) ClusterFile.Write(folder, cluster);
                return size;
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

    private async Task<(long Keys, long Bytes)> WriteStoreAsync(
        NodeDirectory directory, RestorePoint point, long[] highest, CancellationToken cancellationToken)
    {
        using StoreImage image = new(directory.Disk, point.Shards, point.Base.Limits, (ulong)Random.Shared.NextInt64());
        List<ScanItem> ownRecords = await ArchiveContent.MakeSubscribersAsync(point, cancellationToken);
        if (Adopts) ownRecords.Add(new ScanItem(WriterRegistry.Key, WriterRegistry.Adopting, 1));
        ILookup<int, ScanItem> ownByShard = ownRecords.Order(RangeReaders.KeyOrder).ToLookup(one => point.Shards.Of(one.Key.Span).Value);
        (long keys, long bytes) = (0, 0);
        for (int shard = 0; shard < highest.Length; shard++)
        {
            image.Begin(shard, highest[shard] + Leap);
            Queue<ScanItem> own = new(ownByShard[shard]);
            await foreach (Change item in point.ReadAsync(shard, KeyRange.All, cancellationToken))
            {
                while (own.Count > 0 && own.Peek().Key.Span.SequenceCompareTo(item.Key.Span) < 0) AddOwn(own.Dequeue());
                image.Add(item.Key.Span, ArchiveContent.Restore(item).Span, item.Revision, point.LifetimeOf(item));
                (keys, bytes) = (keys + 1, bytes + item.Key.Length + item.Value.Length);
                Progress?.Invoke(keys, bytes);
            }

            foreach (ScanItem record in own) AddOwn(record);
        }

        GroupId group = new(NodeService.StoreGroup, 1);
        Membership members = Membership.Initial([(node, directory.Identity.NodeId)]);
        SnapshotMetadata snapshot = new(new LogIndex(StoreImage.Index), new Term(1), default, members);
        using SnapshotWriter manifest = new SnapshotStore(directory.Disk).Create(group, snapshot);
        image.Complete(manifest.Body, cancellationToken);
        string file = manifest.Commit();

        using OfflineLog offline = new(directory);
        MemberId self = members.Voters[0].Id;
        LogGroup log = offline.Log.OpenGroup(group, self, members);
        offline.Log.SetHardState(log, new HardState(snapshot.Term, MemberId.None, default));
        offline.Log.SnapshotTaken(log, snapshot, file, installed: true);
        offline.Flush();
        ReplicaLedger.Read(directory.Disk).Note(new LedgerEntry(group.Name, group.Incarnation, self.Value, Removed: false));
        return (keys, bytes);

        void AddOwn(ScanItem record) => image.Add(record.Key.Span, record.Value.Span, record.Version, lifetimeMs: null);
    }
}
