using System.Runtime.CompilerServices;
using Quorleans.Archive;
using Quorleans.Clerk;
using Quorleans.KeyValue;
using Quorleans.Providers.States;
using Quorleans.Providers.Storage;

namespace Quorleans.Hosting;

/// <summary>A state as one write has left it.</summary>
/// <param name="Name">The state's name.</param>
/// <param name="Version">The version of its record, which is its ETag.</param>
/// <param name="TimeMs">The time of the first restore point that has the write.</param>
/// <param name="Content">The serialized state; null if it was cleared or deleted.</param>
/// <param name="IsEarlier">Whether it comes from a base, and so was written at some unknown earlier time.</param>
internal sealed record StateVersion(string Name, long Version, long TimeMs, byte[]? Content, bool IsEarlier)
{
    /// <summary>The size of the serialized state, also if its content was left out; null if it was cleared or deleted.</summary>
    public long? Bytes { get; init; }

    public StateScope Scope { get; init; }
}

/// <summary>Reads the writes of one grain's states from an archive. Only the grain's current keys are in memory.</summary>
/// <param name="archive">The archive.</param>
/// <param name="scope">The grain's service and key prefix.</param>
/// <param name="grain">The grain.</param>
internal sealed class StateHistory(ArchiveReader archive, StateScope scope, GrainId grain)
{
    private readonly Dictionary<ReadOnlyMemory<byte>, ScanItem> _items = new(KeyComparer.Instance);
    private readonly Dictionary<ReadOnlyMemory<byte>, (string Name, WriteId? Write)> _shown = new(KeyComparer.Instance);

    /// <summary>Limits the history to the record of the state with this name. Versions in parts then have no content.</summary>
    public string? OnlyRecordOf { get; init; }

    /// <summary>Finds two versions in a history.</summary>
    /// <param name="versions">The history.</param>
    /// <param name="first">The first version; null for the one before the second, of the same state.</param>
    /// <param name="second">The second version.</param>
    /// <returns>Null if one is missing. Without <paramref name="first"/>, the state may have had no earlier version.</returns>
    public static async Task<(StateVersion? First, StateVersion Second)?> FindPairAsync(
        IAsyncEnumerable<StateVersion> versions, long? first, long second)
    {
        Dictionary<string, StateVersion> previous = [];
        (StateVersion? one, StateVersion? other) = (null, null);
        await foreach (StateVersion version in versions)
        {
            if (version.Version == first) one = version;
            if (version.Version == second) other = version;
            if (other is not null && first is null) return (previous.GetValueOrDefault(other.Name), other);
            if (other is not null && one is not null) return (one, other);
            if (first is null) previous[version.Name] = version;
        }

        return null;
    }

    /// <summary>Reads the writes in their order.</summary>
    /// <param name="sinceMs">The history begins with the last base that is not later, or else with the oldest.</param>
    /// <param name="cancellationToken">Gives up.</param>
    /// <exception cref="ArchiveException">An object is missing or damaged.</exception>
    public async IAsyncEnumerable<StateVersion> ReadAsync(long sinceMs, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        List<StoredObject> bases = await archive.OpenBasesAsync([], cancellationToken);
        byte[] start = scope.StateOf(grain, OnlyRecordOf ?? "").Record;
        KeyRange range = OnlyRecordOf is null ? KeyRange.OfPrefix(start) : KeyRange.OfKey(start);
        int first = Math.Max(0, bases.FindLastIndex(basis => basis.Header.LastCutMs <= sinceMs));
        RefuseHoles(bases[first..]);
        foreach (StoredObject basis in bases.Skip(first).DistinctBy(static basis => basis.Header.Run))
        {
            // After a gap, only the difference is known.
            RestorePoint point = await archive.FindAsync(basis, basis, cancellationToken);
            int shard = point.Shards.Of(range.From.Span).Value;
            _items.Clear();
            await foreach (Change item in point.ReadAsync(shard, range, cancellationToken)) Apply(item);
            foreach (ReadOnlyMemory<byte> key in _items.Keys.Union(_shown.Keys, KeyComparer.Instance).Where(IsRecord).ToArray())
            {
                if (Show(key, point.Cut.Revisions[shard], point.Cut.TimeMs) is { } version)
                    yield return version with { IsEarlier = true };
            }

            await foreach ((Change change, long timeMs) in archive.ReadLaterAsync(point, shard, range, static _ => true, cancellationToken))
            {
                Apply(change);
                if (IsRecord(change.Key) && Show(change.Key, change.Revision, timeMs) is { } version)
                    yield return version;
            }
        }
    }

    private static bool IsRecord(ReadOnlyMemory<byte> key) => StateEntry.IsRecord(key.Span);

    // A history without some of its writes would look complete.
    private void RefuseHoles(List<StoredObject> bases)
    {
        if (bases is [] || archive.Listing.FindHoles(bases[0].Numbers.First).LastOrDefault() is not ( > 0, _) hole) return;
        if (bases.Find(basis => basis.Numbers.First > hole.Last) is not { } next) return;
        if (bases.FindLast(basis => basis.Numbers.First < hole.First)?.Header.Run != next.Header.Run) return;
        throw new ArchiveException(ArchiveError.Missing,
            $"{ArchiveReader.DescribeHole(hole).Message} `grains history` shows the later writes with "
            + $"--since {TimeRange.FormatExactly(next.Header.LastCutMs)}");
    }

    // Records and parts are never appended to.
    private void Apply(in Change change)
    {
        byte[] key = change.Key.ToArray();
        if (change.Kind == ChangeKind.Put) _items[key] = new ScanItem(key, change.Value.ToArray(), change.Revision);
        else if (change.Kind == ChangeKind.Delete) _items.Remove(key);
    }

    private StateVersion? Show(ReadOnlyMemory<byte> key, long revision, long timeMs)
    {
        bool wasShown = _shown.TryGetValue(key, out (string Name, WriteId? Write) shown);
        StateEntry? entry = _items.TryGetValue(key, out ScanItem item)
            ? StateEntry.ReadAny(scope, scope.Below(StateScope.StatesRoot).Length, item)
            : null;

        // Indexing writes a record again, with the id of its last write.
        WriteId? write = entry is { Record.Exists: true } ? entry.Record.Write : null;
        if (wasShown ? shown.Write == write : write is null) return null;
        string name = entry?.Name ?? shown.Name;
        _shown[key.ToArray()] = (name, write);
        byte[]? content = entry is null || (OnlyRecordOf is not null && entry.Record.IsInParts)
            ? null
            : StateSnapshot.ContentOf(entry, _items.Values);
        return new StateVersion(name, entry?.Version ?? revision, timeMs, content, IsEarlier: false)
        {
            Bytes = write is null ? null : entry!.Bytes, Scope = scope,
        };
    }
}
