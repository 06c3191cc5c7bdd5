using System.ComponentModel;
using System.Globalization;

namespace Quorleans.Hosting;

/// <summary>
/// A membership table in this process's memory, for programs that give it to silos of their own. The instance of an
/// <see cref="EmbeddedCluster"/> is a view of that cluster's real table: it forwards all calls while a node runs.
/// </summary>
/// <remarks>
/// Compares and sets the table's etag and the row's; a heartbeat changes neither, so it never makes a concurrent update fail.
/// Thread-safe.
/// </remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class ProcessMembershipTable : IMembershipTable
{
    private readonly Lock _lock = new();
    private readonly Dictionary<SiloAddress, Row> _rows;
    private TableVersion _version;
    private long _lastEtag;

    /// <summary>Creates an empty table.</summary>
    public ProcessMembershipTable()
    {
        _rows = [];
        _version = new TableVersion(0, "0");
    }

    private ProcessMembershipTable(Dictionary<SiloAddress, Row> rows, TableVersion version, long lastEtag)
    {
        _rows = rows;
        _version = version;
        _lastEtag = lastEtag;
    }

    /// <summary>Returns the table to which calls are forwarded, or null.</summary>
    internal Func<RaftMembershipTable?>? Source { get; init; }

    /// <summary>Copies some rows. Later changes affect only one of the two tables.</summary>
    /// <param name="siloName">The silo whose rows to copy.</param>
    public ProcessMembershipTable Fork(string siloName)
    {
        lock (_lock)
        {
            var rows = new Dictionary<SiloAddress, Row>();
            foreach ((SiloAddress silo, Row row) in _rows)
                if (row.Entry.SiloName == siloName) rows.Add(silo, new Row(Copy(row.Entry), row.Etag));
            return new ProcessMembershipTable(rows, _version, _lastEtag);
        }
    }

    /// <summary>The current entries.</summary>
    public IReadOnlyList<MembershipEntry> Snapshot()
    {
        lock (_lock) return [.. _rows.Values.Select(static row => Copy(row.Entry))];
    }

    /// <summary>Keeps rows of the real table for <see cref="Snapshot"/>. Several silos report them, in any order.</summary>
    internal void Mirror(IEnumerable<MembershipEntry> entries, TableVersion version)
    {
        lock (_lock)
        {
            bool isNewest = version.Version >= _version.Version;
            if (isNewest) _version = version;
            foreach (MembershipEntry entry in entries)
            {
                // A silo's status only rises.
                SiloStatus known = _rows.GetValueOrDefault(entry.SiloAddress)?.Entry.Status ?? SiloStatus.None;
                if (entry.Status > known || (entry.Status == known && isNewest))
                    _rows[entry.SiloAddress] = new Row(Copy(entry), NextEtag());
            }
        }
    }

    /// <inheritdoc/>
    public Task InitializeMembershipTable(bool tryInitTableVersion) => Task.CompletedTask;

    /// <inheritdoc/>
    public Task DeleteMembershipTableEntries(string clusterId)
    {
        lock (_lock) _rows.Clear();
        return Source?.Invoke()?.DeleteMembershipTableEntries(clusterId) ?? Task.CompletedTask;
    }

    /// <inheritdoc/>
    public Task CleanupDefunctSiloEntries(DateTimeOffset beforeDate)
    {
        lock (_lock)
        {
            SiloAddress[] defunct = [.. _rows.Values.Select(static row => row.Entry)
                .Where(entry => entry.Status == SiloStatus.Dead && LastSignOfLife(entry) < beforeDate.UtcDateTime)
                .Select(static entry => entry.SiloAddress)];
            foreach (SiloAddress silo in defunct) _rows.Remove(silo);
        }

        return Source?.Invoke()?.CleanupDefunctSiloEntries(beforeDate) ?? Task.CompletedTask;
    }

    /// <inheritdoc/>
    public Task<MembershipTableData> ReadRow(SiloAddress key)
    {
        if (Source?.Invoke() is { } real) return real.ReadRow(key);
        lock (_lock)
        {
            return Task.FromResult(_rows.TryGetValue(key, out Row? row)
                ? new MembershipTableData(Tuple.Create(Copy(row.Entry), row.Etag), _version)
                : new MembershipTableData(_version));
        }
    }

    /// <inheritdoc/>
    public Task<MembershipTableData> ReadAll()
    {
        if (Source?.Invoke() is { } real) return real.ReadAll();
        lock (_lock)
        {
            List<Tuple<MembershipEntry, string>> rows = [.. _rows.Values.Select(static row => Tuple.Create(Copy(row.Entry), row.Etag))];
            return Task.FromResult(new MembershipTableData(rows, _version));
        }
    }

    /// <inheritdoc/>
    public Task<bool> InsertRow(MembershipEntry entry, TableVersion tableVersion)
    {
        ArgumentNullException.ThrowIfNull(entry);
        ArgumentNullException.ThrowIfNull(tableVersion);
        if (Source?.Invoke() is { } real) return real.InsertRow(entry, tableVersion);
        lock (_lock)
        {
            if (_rows.ContainsKey(entry.SiloAddress) || !IsCurrent(tableVersion)) return Task.FromResult(false);
            Set(entry, tableVersion);
            return Task.FromResult(true);
        }
    }

    /// <inheritdoc/>
    public Task<bool> UpdateRow(MembershipEntry entry, string etag, TableVersion tableVersion)
    {
        ArgumentNullException.ThrowIfNull(entry);
        ArgumentNullException.ThrowIfNull(tableVersion);
        if (Source?.Invoke() is { } real) return real.UpdateRow(entry, etag, tableVersion);
        lock (_lock)
        {
            if (!_rows.TryGetValue(entry.SiloAddress, out Row? row) || row.Etag != etag || !IsCurrent(tableVersion))
                return Task.FromResult(false);
            Set(entry, tableVersion);
            return Task.FromResult(true);
        }
    }

    /// <inheritdoc/>
    public Task UpdateIAmAlive(MembershipEntry entry)
    {
        ArgumentNullException.ThrowIfNull(entry);
        lock (_lock)
        {
            if (_rows.TryGetValue(entry.SiloAddress, out Row? row)) row.Entry.IAmAliveTime = entry.IAmAliveTime;
        }

        return Source?.Invoke()?.UpdateIAmAlive(entry) ?? Task.CompletedTask;
    }

    private bool IsCurrent(TableVersion proposed) => proposed.VersionEtag == _version.VersionEtag;

    private void Set(MembershipEntry entry, TableVersion version)
    {
        _rows[entry.SiloAddress] = new Row(Copy(entry), NextEtag());
        _version = new TableVersion(version.Version, NextEtag());
    }

    private string NextEtag() => (++_lastEtag).ToString(CultureInfo.InvariantCulture);

    private static DateTime LastSignOfLife(MembershipEntry entry)
    {
        DateTime last = entry.IAmAliveTime > entry.StartTime ? entry.IAmAliveTime : entry.StartTime;
        foreach (Tuple<SiloAddress, DateTime> vote in entry.SuspectTimes ?? [])
            if (vote.Item2 > last) last = vote.Item2;
        return last;
    }

    // Entries are mutable, and their silos continue to change them.
    private static MembershipEntry Copy(MembershipEntry entry) => new()
    {
        SiloAddress = entry.SiloAddress,
        Status = entry.Status,
        SuspectTimes = entry.SuspectTimes is null ? null : [.. entry.SuspectTimes],
        ProxyPort = entry.ProxyPort,
        HostName = entry.HostName,
        SiloName = entry.SiloName,
        RoleName = entry.RoleName,
        UpdateZone = entry.UpdateZone,
        FaultZone = entry.FaultZone,
        StartTime = entry.StartTime,
        IAmAliveTime = entry.IAmAliveTime,
    };

    private sealed record Row(MembershipEntry Entry, string Etag);
}
