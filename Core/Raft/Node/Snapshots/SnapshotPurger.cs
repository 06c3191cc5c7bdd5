namespace Quorleans.Raft.Node;

/// <summary>Deletes a replica's old snapshots when neither the log nor a transfer uses them.</summary>
internal sealed class SnapshotPurger(RaftCore core, SnapshotCatalog catalog, SnapshotSender sender, RepairServer server, INodeSpace space)
{
    internal void Purge()
    {
        for (int i = catalog.Snapshots.Count - 2; i >= 0; i--)
        {
            SnapshotFile old = catalog.Snapshots[i];

            // A follower whose own disk is full never ends its transfer. It must not keep the leader's disk full, too.
            if (old.Files is not null && space.IsShortOfSpace) core.AbandonTransfers(old.Index);
            if (!catalog.IsReplacedDurably(old) || core.IsSendingSnapshot(old.Index)) continue;
            if ((server.Lends(old) && !space.IsShortOfSpace) || !sender.TryRelease(old)) continue;
            catalog.RemoveAt(i);
        }
    }
}
