using Microsoft.Extensions.Logging;
using Quorleans.Archive;

namespace Quorleans.Hosting;

/// <summary>
/// Reads the newest restore point back, heals what it finds, and runs the <see cref="Upkeep"/>. Bases have a loop of their own, because
/// one may wait for the room that the upkeep frees.
/// </summary>
/// <remarks>Packs and routine bases share the link with the log, so they are postponed while the log is behind.</remarks>
internal sealed partial class ArchiveKeeper
{
    /// <summary>The longest time between two rounds.</summary>
    public static readonly TimeSpan Round = TimeSpan.FromMinutes(15);

    /// <summary>The time between two readings of a folder, whose requests cost no money.</summary>
    public static readonly TimeSpan FolderRound = TimeSpan.FromSeconds(10);

    /// <summary>The time after which postponed work begins, although the log has not caught up.</summary>
    public static readonly TimeSpan LongestPostponement = TimeSpan.FromHours(1);

    private const string Reading = "the archive's newest point";
    private const int SegmentsBetweenPaidProbes = 30, MostFutileBases = 3, PausesOfAReading = 20;
    private readonly ArchiveSite _site;
    private readonly ArchiveFeed _feed;
    private readonly ArchiveRetention _retention;
    private readonly Upkeep _upkeep;
    private readonly ILogger _logger;
    private readonly BackgroundLoop _rounds, _bases;
    private volatile LogWriter.Position _seen, _packed;
    private volatile StoredObject? _base;
    private volatile bool _wantsBase, _owesPacks, _owesBase;
    private Task _probe = Task.CompletedTask;
    private long? _packedAt, _postponedAt;
    private int _futileBases;

    public ArchiveKeeper(ArchiveSite site, ArchiveFeed feed, ArchiveRetention retention)
    {
        (_site, _feed, _retention, _logger, _seen, _packed) = (site, feed, retention, site.Logger, feed.Last, feed.Last);
        _upkeep = new Upkeep(site.Objects, site.Options.Retention) { Warn = LogDamage };
        (_rounds, _bases) = (site.CreateLoop("the archive's upkeep", KeepAsync), site.CreateLoop(BaseCopier.Work, WriteBaseAsync));
        int probeEvery = ArchiveLocation.IsFolder(site.Options.Location) ? 1 : SegmentsBetweenPaidProbes;
        feed.Stored = () =>
        {
            LogWriter.Position last = feed.Last;
            bool needsBase = !_wantsBase && _base is { } basis && Upkeep.IsOutdated(basis, last.Header);
            bool mayCatchUp = (needsBase || _owesPacks || _owesBase) && !feed.IsBehind;
            if (mayCatchUp || last.Header.Run != _seen.Header.Run || (FillsPack(last) && !FillsPack(_seen))) _rounds.Wake();
            else if (last.Number % probeEvery == 0 && _probe.IsCompleted && _base is { } known) _probe = ProbeAsync(known);
        };
    }

    /// <summary>Whether the newest stored cut can be restored, by the last reading.</summary>
    public bool HasBase => _feed.Last.Header.Run == _base?.Header.Run;

    /// <summary>Whether a base is being written.</summary>
    public bool WritesBase => _wantsBase;

    private TimeSpan UntilPacking => _packedAt is { } at ? Round - _site.Time.GetElapsedTime(at) : TimeSpan.Zero;

    public Task RunAsync(CancellationToken stopping) => ArchiveLocation.IsFolder(_site.Options.Location)
        ? _site.RunAsync([_rounds, _bases, _site.CreateLoop("the check of the archive's folder", WatchAsync)], stopping)
        : _site.RunAsync([_rounds, _bases], stopping);

    /// <summary>Resolves the newest point. If another writer's segment is the newest, this one must take over again.</summary>
    public async Task<(ArchiveListing Listing, ReadBack Found)> ReadBackAsync(LogWriter.Position last, CancellationToken stopping)
    {
        ArchiveListing listing = await ArchiveListing.ReadAsync(_site.Objects.Storage, stopping);
        ReadBack found = await _upkeep.ReadBackAsync(listing, last, stopping);
        // One upload may be under way.
        if (found.IsOwn == false || listing.Newest > _feed.Last.Number + 1)
        {
            LogReplaced(_site.Store.Node, last.Number, listing.Newest);
            _feed.Fence();
        }

        return (listing, found);
    }

    private bool FillsPack(LogWriter.Position last) =>
        last.Number - _packed.Number >= Upkeep.PackSegments || last.PackableBytes - _packed.PackableBytes >= _site.Objects.ObjectBytes;

    private async Task<TimeSpan> KeepAsync(CancellationToken stopping)
    {
        if (_feed.IsFenced) return Round;
        (bool wasWriting, LogWriter.Position last) = (_wantsBase, _seen = _feed.Last);
        bool isOverdue = _postponedAt is { } at && _site.Time.GetElapsedTime(at) >= LongestPostponement;
        bool mayStart = isOverdue || !_feed.IsBehind;
        _postponedAt = mayStart ? null : _postponedAt ?? _site.Time.GetTimestamp();
        (ArchiveListing listing, ReadBack found) = await ReadBackAsync(last, stopping);
        if (_feed.IsFenced) return Round;
        Note(found, last);

        // A full archive gets its room first.
        bool packs = UntilPacking < TimeSpan.FromSeconds(1) || FillsPack(last);
        if (packs) await _retention.DeleteAsync(_upkeep, listing, stopping);
        // A storage that loses every base must not get one after the other.
        bool isBaseDue = !wasWriting && _feed.Current?.Run == last.Header.Run && (found.Base is { } basis
            ? Upkeep.IsOutdated(basis, last.Header) || await _upkeep.IsOutdatedAsync(listing, basis, _site.CalendarMs, stopping)
            : ++_futileBases <= MostFutileBases || packs);
        // Without a base the log restores nothing, so only the replacement of a base waits.
        _owesBase = isBaseDue && found.Base is not null && !mayStart;
        if (isBaseDue && !_owesBase)
        {
            _wantsBase = true;
            _bases.Wake();
        }

        if (packs || _owesPacks) await PackAsync(listing, isOverdue, stopping);
        if (packs) (_packed, _packedAt) = (last, _site.Time.GetTimestamp());
        return TimeSpan.FromTicks(Math.Max(0, UntilPacking.Ticks));
    }

    private async Task PackAsync(ArchiveListing listing, bool isOverdue, CancellationToken stopping)
    {
        // Segments that are stored during the packing must not ask for another round.
        _owesPacks = false;
        _owesPacks = !await _upkeep.PackAsync(listing, () => isOverdue || !_feed.IsBehind, stopping);
    }

    // It leaves the alarm and the healing to a round, which reads again: a deletion beside this reading may look like damage.
    private async Task<TimeSpan> WatchAsync(CancellationToken stopping)
    {
        if (_feed.IsFenced || !HasBase) return FolderRound;
        long start = _site.Time.GetTimestamp();
        try
        {
            if ((await ReadBackAsync(_feed.Last, stopping)).Found.Base is null) _rounds.Wake();
        }
        catch (ArchiveException)
        {
            _rounds.Wake();
        }

        // A slow share is read less often.
        return TimeSpan.FromTicks(Math.Clamp(_site.Time.GetElapsedTime(start).Ticks * PausesOfAReading, FolderRound.Ticks, Round.Ticks));
    }

    private void Note(ReadBack found, LogWriter.Position last)
    {
        StoredObject? before = Interlocked.Exchange(ref _base, found.Base);
        if (found.Base is not null)
        {
            _futileBases = 0;
            _site.Report(Reading, null);
        }
        else if (before?.Header.Run == last.Header.Run || _futileBases >= MostFutileBases
            || (found.Damage is not null && !_site.HasFailed(Reading)))
        {
            string damage = found.Damage ?? "The archive has lost its newest base, or the changes after it.";
            LogDamage(damage);
            _site.Report(Reading, new ArchiveException(ArchiveError.Damaged,
                $"The newest point cannot be restored until a new base is complete. {damage}"));
            // The place may have another archive, with the same names.
            _site.Objects.Forget(static _ => true);
        }
    }

    private async Task<TimeSpan> WriteBaseAsync(CancellationToken stopping)
    {
        if (!_wantsBase) return Timeout.InfiniteTimeSpan;
        await new BaseCopier(_site, _feed, isRoutine: HasBase).WriteAsync(_feed.Last.Header.Run, stopping);
        _wantsBase = false;
        _rounds.Wake();
        return Timeout.InfiniteTimeSpan;
    }

    // The mount point of an absent share, or an emptied bucket, still accepts segments.
    private async Task ProbeAsync(StoredObject basis)
    {
        Task<byte[]?> read = _site.Objects.Storage.ReadAsync(basis.Name, 0, 1, CancellationToken.None);
        await read.IgnoreError();
        if (!read.IsCompletedSuccessfully || await read is null) _rounds.Wake();
    }

    [LoggerMessage(9404, LogLevel.Error, "{Problem} Restore points that need it are lost; `archive verify` shows the damage.")]
    private partial void LogDamage(string problem);

    [LoggerMessage(9641, LogLevel.Warning, "Node {Node} has stored segment {Own} of the archive, but finds segment {Newest} of another "
        + "writer, as after a failover or a late mount. It takes the archive over again if it still leads.")]
    private partial void LogReplaced(string node, long own, long newest);
}
