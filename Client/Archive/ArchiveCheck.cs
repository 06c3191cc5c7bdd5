using Quorleans.Archive;
using Quorleans.Client.States;
using Quorleans.GrainInterfaces;
using Quorleans.Hosting;
using Quorleans.KeyValue;

namespace Quorleans.Client;

/// <summary>
/// Proves that an archive can be restored: it reads every block, and replays each base up to the next one or the end of its run. Each
/// replay is compared with the store's digests.
/// </summary>
/// <param name="archive">The archive.</param>
/// <param name="progress">Receives the keys and bytes that were replayed so far.</param>
internal sealed class ArchiveCheck(ArchiveReader archive, Action<long, long> progress)
{
    private readonly List<string> _problems = [];
    private ObjectName? _newPack;
    private long _keys, _bytes;
    private bool _hasMetLock, _newestHasDigests;

    /// <summary>The cluster's view of the archive, from before the listing; null without a cluster.</summary>
    public ArchiveStatus? Writer { get; init; }

    /// <summary>A sentence for each problem.</summary>
    public IEnumerable<string> Problems => _problems.Distinct();

    /// <summary>The number of objects that were read.</summary>
    public int Objects { get; private set; }

    /// <summary>The number of bases that were compared with a replay.</summary>
    public int Comparisons { get; private set; }

    /// <summary>The newest restore point's time and keys; null if it cannot be read.</summary>
    public (long TimeMs, long Keys)? Newest { get; private set; }

    /// <summary>The number of replays that were equal to the store's digests.</summary>
    public int Digests { get; private set; }

    /// <summary>The times between restore points that cannot be restored.</summary>
    public List<(TimeRange Time, string Reason)> Gaps { get; } = [];

    /// <summary>The result for people. Despite problems, it says whether the newest point restores.</summary>
    public string Verdict => Result + string.Concat(Gaps.Select(static gap =>
        $"\ngap from {TimeRange.FormatExactly(gap.Time.FromMs)} to {TimeRange.FormatExactly(gap.Time.ToMs)}: {gap.Reason}"));

    private string Result => Newest is not { } newest ? "The newest point cannot be restored. `archive status` shows the times that can."
        : _problems.Count > 0 ? $"The archive's newest point, {TimeRange.FormatExactly(newest.TimeMs)}, can be restored, "
            + $"and has {GrainText.Count(newest.Keys, "key")}. `archive status` shows the gaps."
        : $"ok, {GrainText.Count(Objects, "object")} read, {GrainText.Count(Comparisons, "base")} equal to a replay\n"
            + $"The newest point, {TimeRange.FormatExactly(newest.TimeMs)}, has {GrainText.Count(newest.Keys, "key")}. "
            + (_newestHasDigests ? "It equals the store's digest." : "It has no digest, which needs cluster version 8.");

    /// <summary>Adds a problem that another check has found.</summary>
    public void Add(string problem) => _problems.Add(problem);

    public async Task RunAsync(CancellationToken cancellationToken)
    {
        ArchiveSummary summary = await archive.SummarizeAsync(cancellationToken);
        if (summary.Problems.Count > 0)
            summary = await (await ArchiveReader.OpenAsync(archive.Objects, cancellationToken)).SummarizeAsync(cancellationToken);
        _problems.AddRange(summary.Problems);
        foreach ((TimeRange before, TimeRange after) in summary.Times.Zip(summary.Times.Skip(1)))
            Gaps.Add((new(before.ToMs, after.FromMs), ExplainGap(summary, before, after)));
        if (Writer is { IsWriter: true, IsForeign: false } writer) await TryAsync(() => CheckEndAsync(writer, cancellationToken));
        IEnumerable<string> parts = summary.Bases.SelectMany(static stored => ObjectName.OfParts(stored.Header.Base!));
        // The newest segments come first, because they are deleted once they are packed.
        foreach (string name in Enumerable.Reverse(archive.Listing.Log).Select(static name => name.Text).Concat(parts))
            await TryAsync(() => ReadOrFollowAsync(name, cancellationToken));

        foreach ((StoredObject earlier, StoredObject later) in summary.Bases.Zip(summary.Bases.Skip(1)))
        {
            await TryAsync(() => earlier.Header.Run == later.Header.Run
                ? CompareAsync(earlier, later, cancellationToken)
                : ReplayEndAsync(earlier, summary, cancellationToken));
        }

        await TryAsync(async () =>
        {
            ArchiveReader again = await ArchiveReader.OpenAsync(archive.Objects, cancellationToken);
            RestorePoint point = await again.FindAsync(null, cancellationToken);
            Newest = (point.Cut.TimeMs, (await ReplayAsync(point, cancellationToken)).Keys);
            _newestHasDigests = point.HasDigests;
        });
    }

    private static string ExplainGap(ArchiveSummary summary, TimeRange before, TimeRange after)
    {
        int next = summary.Bases.FindIndex(basis => basis.Header.LastCutMs == after.FromMs);
        if (next > 0 && summary.Bases[next].Header is var first && first.Run != summary.Bases[next - 1].Header.Run)
            return first.Gap ?? "the archive began again with a new base";
        return next >= 0 ? "objects are missing or damaged"
            : after.FromMs < before.ToMs ? "a clock was set back"
            : "no restore point was taken, as while the store was down; no change is lost";
    }

    // No later base vouches for the last changes of a run.
    private async Task ReplayEndAsync(StoredObject basis, ArchiveSummary summary, CancellationToken cancellationToken)
    {
        ArchiveReader again = await ArchiveReader.OpenAsync(archive.Objects, cancellationToken);
        StoredObject? end = await again.OpenReadableAsync(again.Listing.Log, [], cancellationToken)
            .LastOrDefaultAsync(one => one.Header.Run == basis.Header.Run && one.Header.Times.Length > 0, cancellationToken);
        if (end is null || !summary.Times.Any(range => range.ToMs == end.Header.LastCutMs)) return;
        Cut cut = await again.Objects.ReadCutsAsync([end], cancellationToken).LastAsync(cancellationToken);
        if (await again.TryOpenAsync(end, cut, null, cancellationToken) is { HasDigests: true } point)
            await ReplayAsync(point, cancellationToken);
    }

    // No object names its successor, so only the writer knows where the archive ends.
    private async Task CheckEndAsync(ArchiveStatus writer, CancellationToken cancellationToken)
    {
        if (writer.Segment > 0 && (archive.Listing.Cover(writer.Segment) is not [var name, ..] || !name.Contains(writer.Segment)
            || (await archive.Objects.OpenAsync(name.Text, cancellationToken)).Header.Run != writer.Run))
        {
            _problems.Add($"The archive lacks its end: the cluster has stored {ObjectName.OfSegment(writer.Segment)}, which is not there. "
                + "Check that this machine and all nodes see the same place.");
        }
        else if (writer.Problem is { } problem && (!writer.HasTakenOver || writer.IsStalled || writer.AgeMs > ArchiveAlarms.MostAgeMs))
        {
            _problems.Add($"The archive lacks its end, because the cluster cannot write it. {problem}");
        }
    }

    // The writer may have moved a segment into a pack since the listing.
    private async Task ReadOrFollowAsync(string name, CancellationToken cancellationToken)
    {
        ObjectName wanted = ObjectName.Parse(name)!;
        if (wanted.IsSegment && _newPack?.Contains(wanted.First) == true) return;
        try
        {
            await ReadAsync(name, cancellationToken);
        }
        catch (ArchiveException e) when (wanted.IsSegment && e.ObjectName == name)
        {
            ArchiveListing again = await ArchiveListing.ReadAsync(archive.Objects.Storage, cancellationToken);
            if ((_newPack = again.Packs.Find(pack => pack.Contains(wanted.First))) is null) throw;
            await ReadAsync(_newPack.Text, cancellationToken);
        }
    }

    private async Task ReadAsync(string name, CancellationToken cancellationToken)
    {
        StoredObject stored = await archive.Objects.OpenAsync(name, cancellationToken);
        await foreach (byte[] block in archive.Objects.ReadBlocksAsync(
            [stored], static all => Enumerable.Range(0, all.Length), cancellationToken))
            progress(_keys, _bytes += block.Length);
        Objects++;
    }

    private async Task CompareAsync(StoredObject earlier, StoredObject later, CancellationToken cancellationToken)
    {
        ArchiveReader again = await ArchiveReader.OpenAsync(archive.Objects, cancellationToken);
        (_, string replayed) = await ReplayAsync(await again.FindAsync(later, earlier, cancellationToken), cancellationToken);
        (_, string copied) = await ReplayAsync(await again.FindAsync(later, later, cancellationToken), cancellationToken);
        Comparisons++;
        if (replayed == copied) return;
        _problems.Add(
            $"The changes after {earlier.Name} do not give the keys of {later.Name}. That follows accept-loss; otherwise report it.");
    }

    private async Task<(long Keys, string Digest)> ReplayAsync(RestorePoint point, CancellationToken cancellationToken)
    {
        (ContentDigest digest, long keys) = (new(), 0);
        await foreach (Change item in point.ReadAsync(KeyRange.All, cancellationToken))
        {
            // A base lacks a key that has expired, and the changes remove it a moment later.
            if (item.EndMs == 0) digest.Add(item.Key.Span, item.Value.Span);
            keys++;
            progress(++_keys, _bytes += item.Key.Length + item.Value.Length);
        }

        if (point.HasDigests) Digests++;
        return (keys, digest.ToString());
    }

    private async Task TryAsync(Func<Task> check)
    {
        try
        {
            await check();
        }
        catch (ArchiveException e) when (!e.IsOutage)
        {
            // A missing key locks thousands of objects.
            if (!e.IsLocked || !_hasMetLock) _problems.Add(e.Message);
            _hasMetLock |= e.IsLocked;
        }
    }
}
