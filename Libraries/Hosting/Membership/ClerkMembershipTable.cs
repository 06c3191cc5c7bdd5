using System.Globalization;
using System.Text;
using System.Text.Json;
using Orleans.Configuration;
using Quorleans.Clerk;
using Quorleans.KeyValue;

namespace Quorleans.Hosting;

/// <summary>
/// Orleans' membership table of an application, kept in the key/value store of another cluster:
/// <code>
/// $members/{service/cluster}/table      all rows and the table's version; its etag is the key's version
/// $members/{service/cluster}/alive/…    one key for each silo's last heartbeat, which changes no etag
/// </code>
/// All keys share a shard, so that each change is one transaction.
/// </summary>
internal sealed class ClerkMembershipTable : IMembershipTable
{
    // A transaction has at most 128 operations.
    private const int MaxDeletes = 100;
    private const string NoRows = """{"version":0,"rows":[]}""";
    private static readonly TimeSpan FarewellTimeout = TimeSpan.FromMilliseconds(500);
    private readonly IClerk _clerk;
    private readonly Func<bool>? _isLeaving;
    private readonly string _prefix, _table, _clusterId;
    private volatile MembershipTableData? _last;
    private volatile bool _isCutOff;

    /// <summary>Creates the table.</summary>
    /// <param name="clerk">The store.</param>
    /// <param name="cluster">The application's cluster and service.</param>
    /// <param name="isLeaving">Returns whether this silo is stopping; null for a client.</param>
    public ClerkMembershipTable(IClerk clerk, ClusterOptions cluster, Func<bool>? isLeaving = null)
    {
        (_clerk, _clusterId, _isLeaving) = (clerk.ForSystemKeys(), cluster.ClusterId, isLeaving);
        _prefix = $"$members/{{{Uri.EscapeDataString(cluster.ServiceId)}/{Uri.EscapeDataString(cluster.ClusterId)}}}/";
        _table = _prefix + "table";
    }

    /// <summary>The clock of the stored times. Those in Orleans' entries are by the system's clock, which may be wrong.</summary>
    public TimeProvider Calendar { get; init; } = TimeProvider.System;

    /// <summary>The clock by which Orleans computes the date of a cleanup.</summary>
    public TimeProvider CleanupClock { get; init; } = TimeProvider.System;

    /// <summary>Fences evicted silos before Orleans learns of them; null for a client.</summary>
    public SiloFence? Evictions { get; init; }

    /// <inheritdoc/>
    public Task InitializeMembershipTable(bool tryInitTableVersion) => InitializeMembershipTableAsync(tryInitTableVersion, CancellationToken.None);

    /// <inheritdoc/>
    public async Task InitializeMembershipTableAsync(bool tryInitTableVersion, CancellationToken cancellationToken)
    {
        // A client's user may have only the role read.
        if (!tryInitTableVersion || (await _clerk.GetAsync(_table, cancellationToken).ConfigureAwait(false)).Found) return;
        try
        {
            await _clerk.CompareAndSetAsync(_table, 0, NoRows, cancellationToken).ConfigureAwait(false);
        }
        catch (ClerkException e) when (e.Error == ClerkError.Invalid)
        {
            // The store refuses this user. Orleans repeats the start of a client after this exception.
            throw new SiloUnavailableException($"No silo has created the table '{_table}' yet, and this process cannot: {e.Message}", e);
        }
    }

    /// <inheritdoc/>
    public Task DeleteMembershipTableEntries(string clusterId) => DeleteMembershipTableEntriesAsync(clusterId, CancellationToken.None);

    /// <inheritdoc/>
    public async Task DeleteMembershipTableEntriesAsync(string clusterId, CancellationToken cancellationToken)
    {
        if (clusterId != _clusterId) throw new ArgumentException($"The table belongs to the cluster '{_clusterId}', not to '{clusterId}'.", nameof(clusterId));
        (_, _, Dictionary<string, DateTime> alive) = await ReadAsync(cancellationToken).ConfigureAwait(false);
        foreach (string[] keys in alive.Keys.Prepend(_table).Chunk(MaxDeletes))
            await _clerk.TransactAsync(Txn.Of([.. keys.Select(static key => Do.Delete(key))]), cancellationToken).ConfigureAwait(false);
    }

    /// <inheritdoc/>
    public Task CleanupDefunctSiloEntries(DateTimeOffset beforeDate) => CleanupDefunctSiloEntriesAsync(beforeDate, CancellationToken.None);

    /// <inheritdoc/>
    public async Task CleanupDefunctSiloEntriesAsync(DateTimeOffset beforeDate, CancellationToken cancellationToken)
    {
        if (Calendar.GetAgreedNow() is not { } now) return;
        DateTime before = Shift(beforeDate.UtcDateTime, from: CleanupClock.GetUtcNow(), to: now);
        (TableText table, long etag, Dictionary<string, DateTime> alive) = await ReadAsync(cancellationToken).ConfigureAwait(false);
        RowText[] defunct = [.. table.Rows.Where(row => row.Status == SiloStatus.Dead && LastSign(row, alive) < before).Take(MaxDeletes)];
        if (defunct.Length == 0) return;
        // The table's version stays the same, because Orleans does not act on rows of dead silos. The next cleanup removes
        // further rows, and these if another silo changes the table first.
        await WriteAsync(table with { Rows = [.. table.Rows.Except(defunct)] }, etag, [.. defunct.Select(row => Do.Delete(AliveKey(row.Silo)))], cancellationToken).ConfigureAwait(false);
    }

    /// <inheritdoc/>
    public Task<MembershipTableData> ReadRow(SiloAddress key) => ReadRowAsync(key, CancellationToken.None);

    /// <inheritdoc/>
    public async Task<MembershipTableData> ReadRowAsync(SiloAddress key, CancellationToken cancellationToken)
    {
        MembershipTableData all = await ReadAllAsync(cancellationToken).ConfigureAwait(false);
        return new MembershipTableData([.. all.Members.Where(row => row.Item1.SiloAddress.Equals(key))], all.Version);
    }

    /// <inheritdoc/>
    public Task<MembershipTableData> ReadAll() => ReadAllAsync(CancellationToken.None);

    /// <inheritdoc/>
    public async Task<MembershipTableData> ReadAllAsync(CancellationToken cancellationToken)
    {
        if (_isCutOff && _last is { } known) return known;
        try
        {
            using CancellationTokenSource limit = Limit(cancellationToken);
            (TableText table, long etag, Dictionary<string, DateTime> alive) = await ReadAsync(limit.Token).ConfigureAwait(false);
            string text = etag.ToString(CultureInfo.InvariantCulture);
            MembershipTableData data = _last =
                new([.. table.Rows.Select(row => Tuple.Create(ToEntry(row, alive), text))], new TableVersion(table.Version, text));
            if (Evictions is { } fence) await fence.ObserveAsync(data.Members.Select(static row => row.Item1)).ConfigureAwait(false);
            return data;
        }
        catch (Exception e) when (_last is not null && IsFarewell(e, cancellationToken))
        {
            return _last;
        }
    }

    /// <inheritdoc/>
    public Task<bool> InsertRow(MembershipEntry entry, TableVersion tableVersion) => InsertRowAsync(entry, tableVersion, CancellationToken.None);

    /// <inheritdoc/>
    public Task<bool> InsertRowAsync(MembershipEntry entry, TableVersion tableVersion, CancellationToken cancellationToken) => ChangeAsync(entry, tableVersion, isNew: true, cancellationToken);

    /// <inheritdoc/>
    public Task<bool> UpdateRow(MembershipEntry entry, string etag, TableVersion tableVersion) => UpdateRowAsync(entry, etag, tableVersion, CancellationToken.None);

    /// <inheritdoc/>
    /// <remarks>The table's etag covers all rows, so the row's etag is ignored.</remarks>
    public async Task<bool> UpdateRowAsync(MembershipEntry entry, string etag, TableVersion tableVersion, CancellationToken cancellationToken)
    {
        if (_isCutOff) return true;
        try
        {
            using CancellationTokenSource limit = Limit(cancellationToken);
            bool isWritten = await ChangeAsync(entry, tableVersion, isNew: false, limit.Token).ConfigureAwait(false);
            if (isWritten && Evictions is { } fence) await fence.ObserveAsync([entry]).ConfigureAwait(false);
            return isWritten;
        }
        catch (Exception e) when (IsFarewell(e, cancellationToken))
        {
            return true;
        }
    }

    /// <inheritdoc/>
    public Task UpdateIAmAlive(MembershipEntry entry) => UpdateIAmAliveAsync(entry, CancellationToken.None);

    /// <inheritdoc/>
    public async Task UpdateIAmAliveAsync(MembershipEntry entry, CancellationToken cancellationToken)
    {
        if (_isCutOff) return;
        using CancellationTokenSource limit = Limit(cancellationToken);
        // The key exists as long as the row does.
        string key = AliveKey(SiloEntry.Key(entry.SiloAddress));
        await _clerk.TransactAsync(Txn.If(When.Exists(key)).Then(Do.Put(key, Text(entry.IAmAliveTime))), limit.Token).ConfigureAwait(false);
    }

    // A stopping silo updates its row. If the store does not answer, Orleans repeats the update for minutes. After the first failure, the table therefore answers from memory, as
    // RaftMembershipTable does. The other silos detect that this one has ended.
    private bool IsFarewell(Exception cause, CancellationToken cancellationToken) =>
        _isLeaving?.Invoke() == true && !cancellationToken.IsCancellationRequested
        && cause is OperationCanceledException
            or ClerkException { Error: ClerkError.DeadlineExceeded or ClerkError.Busy or ClerkError.Evicted }
        && (_isCutOff = true);

    private CancellationTokenSource Limit(CancellationToken cancellationToken)
    {
        CancellationTokenSource limit = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        if (_isLeaving?.Invoke() == true) limit.CancelAfter(FarewellTimeout);
        return limit;
    }

    private async Task<bool> ChangeAsync(MembershipEntry entry, TableVersion tableVersion, bool isNew, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(entry);
        ArgumentNullException.ThrowIfNull(tableVersion);
        (TableText table, long etag, _) = await ReadAsync(cancellationToken).ConfigureAwait(false);
        // The silo may have waited for the store since its start, and Orleans would take an old start time for that of a dead silo.
        if (isNew) entry = SiloEntry.StartingAt(entry, entry.IAmAliveTime);
        string silo = SiloEntry.Key(entry.SiloAddress);
        if (tableVersion.VersionEtag != etag.ToString(CultureInfo.InvariantCulture) || table.Rows.Any(row => row.Silo == silo) == isNew) return false;
        RowText changed = new(
            silo, entry.SiloName, entry.Status, entry.ProxyPort, entry.HostName, entry.RoleName, entry.UpdateZone, entry.FaultZone,
            Stored(entry.StartTime),
            [.. (entry.SuspectTimes ?? []).Select(vote => new VoteText(SiloEntry.Key(vote.Item1), Stored(vote.Item2)))]);
        TableText next = new(tableVersion.Version, [.. table.Rows.Where(row => row.Silo != silo), changed]);
        return await WriteAsync(next, etag, [Do.Put(AliveKey(silo), Text(entry.IAmAliveTime))], cancellationToken).ConfigureAwait(false);
    }

    private async Task<bool> WriteAsync(TableText table, long etag, TransactionStep[] others, CancellationToken cancellationToken)
    {
        Txn change = Txn.If(When.Version(_table, etag)).Then([Do.Put(Encoding.UTF8.GetBytes(_table), JsonSerializer.SerializeToUtf8Bytes(table, PeerProtocol.Json)), .. others]);
        return (await _clerk.TransactAsync(change, cancellationToken).ConfigureAwait(false)).Succeeded;
    }

    // The table is a single value, and so always consistent. A slightly older heartbeat from another page does no harm.
    private async Task<(TableText Table, long Etag, Dictionary<string, DateTime> Alive)> ReadAsync(CancellationToken cancellationToken)
    {
        TableText? table = null;
        long etag = 0;
        Dictionary<string, DateTime> alive = new(StringComparer.Ordinal);
        await foreach (ScanItem item in _clerk.ScanAllAsync(new ScanRequest { Prefix = Encoding.UTF8.GetBytes(_prefix) }, cancellationToken).ConfigureAwait(false))
        {
            string key = Encoding.UTF8.GetString(item.Key.Span);
            if (key == _table) (table, etag) = (JsonSerializer.Deserialize<TableText>(item.Value.Span, PeerProtocol.Json), item.Version);
            else alive[key] = DateTime.Parse(Encoding.UTF8.GetString(item.Value.Span), CultureInfo.InvariantCulture, DateTimeStyles.RoundtripKind);
        }

        // Orleans would interpret an empty answer as the death of all silos.
        return (table ?? throw new InvalidOperationException($"The membership table '{_table}' is missing in the store."), etag, alive);
    }

    private string AliveKey(string silo) => $"{_prefix}alive/{silo}";

    private string Text(DateTime time) => DateTime.SpecifyKind(Stored(time), DateTimeKind.Utc).ToString("O", CultureInfo.InvariantCulture);

    private DateTime Stored(DateTime time) => Shift(time, from: TimeProvider.System.GetUtcNow(), to: Calendar.GetUtcNow());

    private DateTime Own(DateTime stored) => Shift(stored, from: Calendar.GetUtcNow(), to: TimeProvider.System.GetUtcNow());

    // Clocks that agree leave the time exactly as it is.
    private static DateTime Shift(DateTime time, DateTimeOffset from, DateTimeOffset to) =>
        (to - from).Duration() <= ClusterClock.Tolerance ? time : time.AddClamped(to - from);

    private DateTime LastSign(RowText row, Dictionary<string, DateTime> alive) =>
        row.Votes.Select(static vote => vote.Time).Append(row.Start).Append(alive.GetValueOrDefault(AliveKey(row.Silo))).Max();

    private MembershipEntry ToEntry(RowText row, Dictionary<string, DateTime> alive) => new()
    {
        SiloAddress = SiloAddress.FromParsableString(row.Silo),
        SiloName = row.Name,
        Status = row.Status,
        ProxyPort = row.Proxy,
        HostName = row.Host!,
        RoleName = row.Role!,
        UpdateZone = row.UpdateZone,
        FaultZone = row.FaultZone,
        StartTime = Own(row.Start),
        IAmAliveTime = Own(alive.GetValueOrDefault(AliveKey(row.Silo), row.Start)),
        SuspectTimes = [.. row.Votes.Select(vote => Tuple.Create(SiloAddress.FromParsableString(vote.Silo), Own(vote.Time)))],
    };

    private sealed record TableText(int Version, IReadOnlyList<RowText> Rows);

    private sealed record RowText(
        string Silo, string Name, SiloStatus Status, int Proxy, string? Host, string? Role, int UpdateZone, int FaultZone, DateTime Start, IReadOnlyList<VoteText> Votes);

    private sealed record VoteText(string Silo, DateTime Time);
}
