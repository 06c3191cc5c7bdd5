using System.ComponentModel;
using System.Globalization;
using Quorleans.Grains.Placement;
using Quorleans.KeyValue.Members;

namespace Quorleans.Hosting;

/// <summary>
/// Orleans' membership table in the Raft group <c>members</c>. It is linearizable. An insert or update whose answer was lost is repeated, and gets
/// the answer of the first attempt. A heartbeat changes no etag.
/// </summary>
/// <param name="members">Sends requests to the group.</param>
/// <param name="time">This silo's clock.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class RaftMembershipTable(MembersClient members, TimeProvider time) : IMembershipTable
{
    // Orleans keeps rows of dead silos for seven days. A silo that restarts repeatedly would fill the table earlier.
    private const long DefunctAgeMs = 10 * 60_000;

    /// <summary>The name in the row of a silo without a node. No node can have this name.</summary>
    private const string NoNode = "-";

    private readonly SiloNodes? _nodes;
    private readonly Func<string?>? _node;
    private volatile MembershipTableData? _last;
    private volatile bool _isCutOff;

    /// <summary>Creates the table for a silo whose name may be chosen by the application.</summary>
    /// <param name="members">Sends requests to the group.</param>
    /// <param name="time">This silo's clock.</param>
    /// <param name="nodes">Receives the node of each silo; null if silos have the names of their nodes.</param>
    /// <param name="node">Returns this silo's node, or null if it has none.</param>
    internal RaftMembershipTable(MembersClient members, TimeProvider time, SiloNodes? nodes, Func<string?> node) : this(members, time) => (_nodes, _node) = (nodes, nodes is null ? null : node);

    /// <summary>The silo that uses the table; null for a client.</summary>
    internal ILocalSiloDetails? Silo { get; init; }

    /// <summary>Receives the rows that this silo reads and writes, with the table's version.</summary>
    internal Action<IEnumerable<MembershipEntry>, TableVersion>? Observer { get; set; }

    /// <summary>The clock by which Orleans computes the date of a cleanup; null if it is that of the entries.</summary>
    internal TimeProvider? CleanupClock { get; init; }

    /// <summary>Fences evicted silos before Orleans learns of them; null outside of an application's silo.</summary>
    internal SiloFence? Evictions { get; init; }

    /// <summary>Drops the votes against silos that are only busy; null without the fast failure detection.</summary>
    internal BusySilos? Busy { get; init; }

    private DateTime Now => time.GetUtcNow().UtcDateTime;

    /// <summary>Answers from memory and drops all writes, for a silo that stops while the group has no majority.</summary>
    internal void CutOff()
    {
        members.Leave();
        _isCutOff = true;
    }

    /// <summary>Cuts the silo off as if its process had died. It also sees no other silo, so its stop waits for none.</summary>
    internal void Fence()
    {
        Observer = null;
        if (_last is { } last) _last = new([.. last.Members.Where(row => row.Item1.SiloAddress.Equals(Silo?.SiloAddress))], last.Version);
        CutOff();
    }

    /// <inheritdoc/>
    public Task InitializeMembershipTable(bool tryInitTableVersion) => InitializeMembershipTableAsync(tryInitTableVersion, CancellationToken.None);

    /// <inheritdoc/>
    public async Task InitializeMembershipTableAsync(bool tryInitTableVersion, CancellationToken cancellationToken) => await members.ReadAllAsync(cancellationToken).ConfigureAwait(false);

    /// <inheritdoc/>
    public Task DeleteMembershipTableEntries(string clusterId) => DeleteMembershipTableEntriesAsync(clusterId, CancellationToken.None);

    /// <inheritdoc/>
    /// <remarks>The group belongs to one cluster, so the id is ignored.</remarks>
    public async Task DeleteMembershipTableEntriesAsync(string clusterId, CancellationToken cancellationToken) =>
        await members.ExecuteAsync(new RemoveAll(), cancellationToken).ConfigureAwait(false);

    /// <inheritdoc/>
    public Task CleanupDefunctSiloEntries(DateTimeOffset beforeDate) => CleanupDefunctSiloEntriesAsync(beforeDate, CancellationToken.None);

    /// <inheritdoc/>
    public async Task CleanupDefunctSiloEntriesAsync(DateTimeOffset beforeDate, CancellationToken cancellationToken)
    {
        long ageMs = SiloEntry.Age(beforeDate.UtcDateTime, (CleanupClock ?? time).GetUtcNow().UtcDateTime);
        await members.ExecuteAsync(new RemoveDefunct(ageMs), cancellationToken).ConfigureAwait(false);
    }

    /// <inheritdoc/>
    public Task<MembershipTableData> ReadRow(SiloAddress key) => ReadRowAsync(key, CancellationToken.None);

    /// <inheritdoc/>
    public async Task<MembershipTableData> ReadRowAsync(SiloAddress key, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(key);
        (MembersAnswer table, long logTime) = await members.ReadRowAsync(SiloEntry.Key(key), cancellationToken).ConfigureAwait(false);
        return ToData(table, logTime);
    }

    /// <inheritdoc/>
    public Task<MembershipTableData> ReadAll() => ReadAllAsync(CancellationToken.None);

    /// <inheritdoc/>
    public async Task<MembershipTableData> ReadAllAsync(CancellationToken cancellationToken)
    {
        if (_isCutOff && _last is { } known) return known;
        try
        {
            (MembersAnswer table, long logTime) = await members.ReadAllAsync(cancellationToken).ConfigureAwait(false);
            MembershipTableData data = _last = ToData(table, logTime);
            Observer?.Invoke(data.Members.Select(static row => row.Item1), data.Version);
            if (Evictions is { } fence) await fence.ObserveAsync(data.Members.Select(static row => row.Item1)).ConfigureAwait(false);
            return data;
        }
        catch (ClusterException e) when (IsFarewell(e) && _last is { } last)
        {
            return last;
        }
    }

    /// <inheritdoc/>
    public Task<bool> InsertRow(MembershipEntry entry, TableVersion tableVersion) => InsertRowAsync(entry, tableVersion, CancellationToken.None);

    /// <inheritdoc/>
    public async Task<bool> InsertRowAsync(MembershipEntry entry, TableVersion tableVersion, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(entry);
        ArgumentNullException.ThrowIfNull(tableVersion);
        if (!TryParse(tableVersion.VersionEtag, out long etag)) return false;
        DateTime now = Now;
        string node = _node is null ? entry.SiloName : _node() ?? NoNode;
        // Orleans uses the time at which the silo's services were created. A silo that first recovers its node's log, or waits for other nodes, would
        // seem unable to join, and the others would evict it after MaxJoinAttemptTime. Its attempt to join begins here.
        if (_nodes is not null) entry = SiloEntry.StartingAt(entry, now);
        InsertRow insert = new()
        {
            Request = Guid.NewGuid(), TableEtag = etag, TableVersion = tableVersion.Version, Silo = SiloEntry.Key(entry.SiloAddress), Node = node, Status = (int)entry.Status,
            AliveAgeMs = SiloEntry.Age(entry.IAmAliveTime, now), SignAgeMs = SiloEntry.SignAge(entry, now), Entry = SiloEntry.Encode(entry, node, now),
        };
        return Report(await WriteAsync(insert, cancellationToken).ConfigureAwait(false), entry, tableVersion);
    }

    /// <inheritdoc/>
    public Task<bool> UpdateRow(MembershipEntry entry, string etag, TableVersion tableVersion) => UpdateRowAsync(entry, etag, tableVersion, CancellationToken.None);

    /// <inheritdoc/>
    public async Task<bool> UpdateRowAsync(MembershipEntry entry, string etag, TableVersion tableVersion, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(entry);
        ArgumentNullException.ThrowIfNull(tableVersion);
        if (!TryParse(tableVersion.VersionEtag, out long tableEtag) || !TryParse(etag, out long rowEtag)) return false;
        // Orleans updates the row of another silo only to vote against it, or to declare it dead.
        if (Busy?.Spares(entry.SiloAddress) == true) return false;
        DateTime now = Now;
        // Any silo may update any row, so the node comes from the row that was read before.
        string node = _nodes?.Find(entry.SiloAddress) is { } known ? known.Length == 0 ? NoNode : known : entry.SiloName;
        UpdateRow update = new()
        {
            Request = Guid.NewGuid(), TableEtag = tableEtag, RowEtag = rowEtag, TableVersion = tableVersion.Version, Silo = SiloEntry.Key(entry.SiloAddress), Node = node,
            Status = (int)entry.Status, AliveAgeMs = SiloEntry.Age(entry.IAmAliveTime, now), SignAgeMs = SiloEntry.SignAge(entry, now), Entry = SiloEntry.Encode(entry, node, now),
        };
        bool isWritten = await WriteAsync(update, cancellationToken).ConfigureAwait(false);
        if (isWritten && !_isCutOff && Evictions is { } fence) await fence.ObserveAsync([entry]).ConfigureAwait(false);
        return Report(isWritten, entry, tableVersion);
    }

    /// <inheritdoc/>
    public Task UpdateIAmAlive(MembershipEntry entry) => UpdateIAmAliveAsync(entry, CancellationToken.None);

    /// <inheritdoc/>
    public async Task UpdateIAmAliveAsync(MembershipEntry entry, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(entry);
        if (_isCutOff) return;
        await members.ExecuteAsync(new KeepAlive(SiloEntry.Key(entry.SiloAddress), SiloEntry.Age(entry.IAmAliveTime, Now)), cancellationToken).ConfigureAwait(false);
    }

    private bool Report(bool isWritten, MembershipEntry entry, TableVersion version)
    {
        if (isWritten) Observer?.Invoke([entry], version);
        return isWritten;
    }

    /// <summary>Returns a silo's entry from the last read of the table; null if it had none.</summary>
    internal MembershipEntry? FindLastRead(SiloAddress silo) =>
        _last?.Members.Select(static row => row.Item1).FirstOrDefault(entry => entry.SiloAddress.Equals(silo));

    private async Task<bool> WriteAsync(WriteRow write, CancellationToken cancellationToken)
    {
        if (_isCutOff) return true;
        try
        {
            MembersStatus status = await members.ExecuteAsync(write, cancellationToken).ConfigureAwait(false);
            if (status == MembersStatus.Full)
            {
                await members.ExecuteAsync(new RemoveDefunct(DefunctAgeMs), cancellationToken).ConfigureAwait(false);
                // Use a new id, because a repeated request gets the answer of the first one.
                status = await members.ExecuteAsync(write with { Request = Guid.NewGuid() }, cancellationToken).ConfigureAwait(false);
            }

            return status switch
            {
                MembersStatus.Done => true,
                MembersStatus.Full => throw new ClusterException(ClusterError.WrongState, $"The membership table has {MembersLimits.MaxRows} rows, so silo {write.Silo} cannot be added. Remove the rows of dead silos."),
                _ => false,
            };
        }
        catch (ClusterException e) when (IsFarewell(e))
        {
            return true;
        }
    }

    // A stopping silo updates its row. Without a majority of the table's nodes this fails, and Orleans repeats it for a minute. After the first
    // failure the table therefore answers from memory. The next start of the node declares the silo dead.
    private bool IsFarewell(ClusterException cause) => members.IsLeaving && cause.Error == ClusterError.MembersUnavailable && (_isCutOff = true);

    private MembershipTableData ToData(MembersAnswer table, long logTime)
    {
        DateTime now = Now;
        TableVersion version = new(table.Version, table.Etag.ToString(CultureInfo.InvariantCulture));
        List<Tuple<MembershipEntry, string>> entries = new(table.Rows.Count);
        List<KeyValuePair<SiloAddress, string>> nodes = new(table.Rows.Count);
        foreach (MembersRow row in table.Rows)
        {
            MembershipEntry entry = SiloEntry.Decode(row, logTime, now);
            nodes.Add(new(entry.SiloAddress, row.Node == NoNode ? "" : row.Node));
            if (!IsDeadSuccessor(entry)) entries.Add(Tuple.Create(entry, row.Etag.ToString(CultureInfo.InvariantCulture)));
        }

        _nodes?.Learn(nodes);
        return new MembershipTableData(entries, version);
    }

    // After the clock was set back, a dead silo at this address may have a later start than this one, and Orleans would end this silo.
    // The other silo is certainly dead, because this silo listens on its port.
    private bool IsDeadSuccessor(MembershipEntry entry) =>
        entry.Status == SiloStatus.Dead && Silo?.SiloAddress is { } own && entry.SiloAddress.Endpoint.Equals(own.Endpoint) && entry.SiloAddress.Generation > own.Generation;

    // Etags of this table are numbers. Anything else cannot be the current one.
    private static bool TryParse(string? etag, out long number) => long.TryParse(etag, NumberStyles.None, CultureInfo.InvariantCulture, out number);
}
