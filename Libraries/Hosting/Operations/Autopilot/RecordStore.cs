using Quorleans.KeyValue.Autopilot;
using Quorleans.KeyValue.Members;

namespace Quorleans.Hosting;

/// <summary>Reads and changes the autopilot's record in the group <c>members</c>, from any silo. Thread-safe.</summary>
/// <param name="members">The client of the group.</param>
internal sealed class RecordStore(MembersClient members)
{
    private readonly Lock _lock = new();
    private (long Version, AutopilotRecord Record) _known = (0, AutopilotRecord.Empty);

    /// <summary>The newest record that this silo has seen.</summary>
    public AutopilotRecord Known
    {
        get
        {
            lock (_lock) return _known.Record;
        }
    }

    /// <summary>Reads the record. The read is linearizable, so it also proves that the group has a majority.</summary>
    /// <exception cref="ClusterException">The group does not answer, or its cluster version is too low.</exception>
    public async Task<(long Version, AutopilotRecord Record)> ReadAsync(CancellationToken cancellationToken) =>
        Learn(await members.ReadAutopilotAsync(cancellationToken).ConfigureAwait(false));

    /// <summary>Takes note of an entry, unless a newer one is known.</summary>
    /// <returns>The newest record with its version.</returns>
    public (long Version, AutopilotRecord Record) Learn(AutopilotEntry entry)
    {
        lock (_lock) return entry.Version > _known.Version ? _known = (entry.Version, AutopilotRecord.Decode(entry.Record.Span)) : _known;
    }

    /// <summary>Replaces one version of the record.</summary>
    /// <returns>False if the record has another version.</returns>
    /// <exception cref="ClusterException">The group does not answer, or its cluster version is too low.</exception>
    public async Task<bool> TryWriteAsync(long version, AutopilotRecord record, CancellationToken cancellationToken)
    {
        AutopilotEntry entry = new(version, record.Encode());
        if (await members.ExecuteAsync(new PutAutopilot(entry), cancellationToken).ConfigureAwait(false) != MembersStatus.Done)
            return false;
        Learn(entry with { Version = version + 1 });
        return true;
    }

    /// <summary>Applies an idempotent change to the newest record.</summary>
    /// <exception cref="ClusterException">The group does not answer, or its cluster version is too low.</exception>
    public async Task UpdateAsync(Func<AutopilotRecord, AutopilotRecord> change, CancellationToken cancellationToken)
    {
        while (true)
        {
            (long version, AutopilotRecord record) = await ReadAsync(cancellationToken).ConfigureAwait(false);
            AutopilotRecord next = change(record);
            if (next.Marks.SequenceEqual(record.Marks) || await TryWriteAsync(version, next, cancellationToken).ConfigureAwait(false))
                return;
        }
    }
}
