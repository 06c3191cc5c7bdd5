using Quorleans.Archive;
using Quorleans.KeyValue;

namespace Quorleans.Hosting;

/// <summary>
/// The last duty of a node whose stop may end a majority, after which no node can take a restore point. It waits until the archive has
/// the changes of its replicas, whichever node writes it. If no majority is left when it has closed, it logs those that are missing.
/// </summary>
/// <remarks>It asks the archive itself: a follower may not learn of the last trim, and a trim says nothing about the base.</remarks>
/// <param name="site">The archive and the store.</param>
internal sealed class ArchiveDrain(ArchiveSite site)
{
    private static readonly TimeSpan LongestWait = TimeSpan.FromSeconds(8), Pause = TimeSpan.FromMilliseconds(250);
    private ObjectHeader? _newest;
    private bool _hasBase;
    private string? _problem;

    /// <summary>Waits for the changes so far. Other nodes may go on writing, so it cannot wait for later ones.</summary>
    /// <param name="mayWait">False to read the archive only once.</param>
    /// <param name="limit">The host's time to stop.</param>
    public async Task WaitAsync(bool mayWait, CancellationToken limit)
    {
        if (site.Store.Tails is not [_, ..] tails) return;
        using CancellationTokenSource timeout = new(LongestWait, site.Time);
        using CancellationTokenSource either = CancellationTokenSource.CreateLinkedTokenSource(limit, timeout.Token);
        try
        {
            while (true)
            {
                await ReadAsync(either.Token);
                if (!mayWait || CountMissing(Awaited()) == 0) return;
                await Task.Delay(Pause, site.Time, either.Token);
            }
        }
        catch (Exception e) when (e is ArchiveException or OperationCanceledException)
        {
            _problem = (e as ArchiveException)?.Message;
        }

        TailStatus[] Awaited() =>
        [
            .. from then in tails
               join now in site.Store.Tails on (then.Group, then.Shard) equals (now.Group, now.Shard)
               select then with { Archived = now.Archived },
        ];
    }

    /// <summary>Logs what is missing. Called after the node has applied its last entry.</summary>
    public async Task ReportAsync()
    {
        if (CountMissing(site.Store.Tails) is not (> 0 and int shards) || !await site.Store.HasEndedMajorityAsync()) return;
        ArchiveWriter.LogNoLastCut(
            site.Logger, site.Store.Node, _hasBase ? $"the writes after {TimeRange.Format(_newest!.LastCutMs)}" : "the latest writes",
            $"The store has no majority without this node, and keeps the changes of {shards} of its shards. {_problem}".TrimEnd());
    }

    private int CountMissing(TailStatus[] tails) => _newest switch
    {
        null => tails.Count(static tail => !tail.IsArchived),
        // The alarm archive-foreign has said that nothing is archived.
        _ when _newest.Cluster != site.Store.Cluster.Id => 0,
        _ => tails.Count(tail => !_hasBase || !(tail.IsArchived || IsInNewest(tail))),
    };

    // After a disk was reverted, the same revisions belong to other changes.
    private bool IsInNewest(TailStatus tail) =>
        tail.Changed <= _newest!.LastCutRevisions?[tail.Shard] && (_newest.Chains?[tail.Shard] ?? tail.Chain) == tail.Chain;

    private async Task ReadAsync(CancellationToken cancellationToken)
    {
        if (await ReadLastAsync(ObjectName.Segments, cancellationToken) is not { } newest) return;
        (_hasBase, _newest) = ((await ReadLastAsync(ObjectName.Bases, cancellationToken))?.Run == newest.Run, newest);
    }

    private async Task<ObjectHeader?> ReadLastAsync(string folder, CancellationToken cancellationToken) =>
        ArchiveListing.Parse(await site.Objects.Storage.ListAsync(folder, cancellationToken)) is [.., var last]
            ? (await site.Objects.OpenAsync(last.Text, cancellationToken)).Header
            : null;
}
