namespace Quorleans.Archive;

/// <summary>The cluster's side of the ownership of an archive.</summary>
internal interface IWriterRegistry
{
    /// <summary>Checks that the cluster may continue after an archive's newest segment.</summary>
    /// <param name="number">The segment's number.</param>
    /// <param name="newest">Its header; null if it is missing or damaged.</param>
    /// <param name="cancellationToken">Gives up.</param>
    /// <returns>Whether the segment's run goes on: not in an archive that is adopted, or that has lost its end.</returns>
    /// <exception cref="ArchiveException">The archive belongs to another cluster.</exception>
    Task<bool> CheckAsync(long number, ObjectHeader? newest, CancellationToken cancellationToken);

    /// <summary>Records that a writer may create a segment, before it does.</summary>
    Task ReserveAsync(Guid writer, long number, CancellationToken cancellationToken);
}

/// <summary>
/// Appends segments to an archive's log. The storage fences writers: each creates the next number only if it is free, and a successor takes
/// that number for a takeover segment. Takeover segments are never deleted, so a paused writer always runs into one.
/// </summary>
internal sealed class LogWriter
{
    private readonly ArchiveObjects _objects;
    private readonly IWriterRegistry _registry;
    private (ObjectHeader Header, byte[] Bytes, int Batches)? _open;
    private volatile Position _position;

    private LogWriter(ArchiveObjects objects, IWriterRegistry registry, long number, ObjectHeader header) =>
        (_objects, _registry, _position) = (objects, registry, new Position(number, header));

    /// <summary>The newest stored segment. Thread-safe.</summary>
    public Position Last => _position;

    /// <summary>Tries to become the only writer.</summary>
    /// <returns>Null if another writer was faster.</returns>
    /// <exception cref="ArchiveException">The archive cannot be used, or belongs to another cluster.</exception>
    public static async Task<LogWriter?> TryTakeOverAsync(
        ArchiveObjects objects, IWriterRegistry registry, Guid cluster, Guid writer, CancellationToken cancellationToken)
    {
        // A storage that has failed the probe would get a takeover segment from each further attempt, and those are never deleted.
        if (objects.Overwritten is { } probe) await ProbeAsync(objects, probe.Name, probe.Bytes, cancellationToken);

        // The newest segment is never deleted. But if an operator has done that, its number must not be given again.
        long newest = (await ArchiveListing.ReadAsync(objects.Storage, cancellationToken)).Newest;
        objects.Forget(static _ => true);
        ObjectHeader? last = null;
        try
        {
            if (newest > 0) last = (await objects.OpenAsync(ObjectName.OfSegment(newest).Text, cancellationToken)).Header;
        }
        catch (ArchiveException e) when (e is { ObjectName: not null, IsLocked: false })
        {
            if (await FindNewestAsync(objects, cancellationToken) > newest) return null;
        }

        if (newest == 0 || !await registry.CheckAsync(newest, last, cancellationToken)) last = null;
        long number = newest + 1;
        ObjectHeader header =
            (last ?? new()) with { Cluster = cluster, Writer = writer, From = last?.To ?? [], Times = [], Takeovers = [number] };
        string name = ObjectName.OfSegment(number).Text;
        byte[] bytes = ObjectSeal.Encode(name, header, [], objects.Keys);
        await registry.ReserveAsync(writer, number, cancellationToken);
        if (!await objects.CreateAsync(name, bytes, cancellationToken)) return null;

        // After a pause, the number may be that of a segment which was packed and deleted.
        if (await FindNewestAsync(objects, cancellationToken) > number) return null;
        await ProbeAsync(objects, name, bytes, cancellationToken);
        return new LogWriter(objects, registry, number, header);
    }

    /// <summary>Stores some batches in one segment. After an error, call it again with at least the same ones.</summary>
    /// <param name="batches">Consecutive batches of one run.</param>
    /// <param name="cancellationToken">Gives up.</param>
    /// <returns>The number of batches that are stored; 0 if another writer has taken over.</returns>
    public async Task<int> AppendAsync(IReadOnlyList<Batch> batches, CancellationToken cancellationToken)
    {
        (long number, ObjectHeader last) = (Last.Number + 1, Last.Header);
        string name = ObjectName.OfSegment(number).Text;
        (ObjectHeader header, byte[] bytes, int count) = _open ??= Build(name, last, batches);
        await _registry.ReserveAsync(last.Writer, number, cancellationToken);
        if (!await _objects.CreateAsync(name, bytes, cancellationToken)) return 0;

        // The cache saves the download for a pack. A large segment gets no pack, and would never leave it.
        bool isSmall = bytes.Length <= ArchiveObjects.SmallBytes;
        if (isSmall) _objects.Remember(name, bytes);
        (_open, _position) = (null, new Position(number, header) { PackableBytes = Last.PackableBytes + (isSmall ? bytes.Length : 0) });
        return count;
    }

    // Writes an existing object again, which the storage must refuse.
    private static async Task ProbeAsync(ArchiveObjects objects, string name, byte[] bytes, CancellationToken cancellationToken)
    {
        objects.Overwritten = await objects.Storage.CreateAsync(name, bytes, cancellationToken) ? (name, bytes) : null;
        if (objects.Overwritten is null) return;
        throw new ArchiveException(ArchiveError.Misconfigured,
            "The archive's storage overwrites objects that must only be created if they are absent, so nothing is "
            + "archived. Use a server that supports If-None-Match on writes; Google Cloud Storage does not.");
    }

    private static async Task<long> FindNewestAsync(ArchiveObjects objects, CancellationToken cancellationToken) =>
        ArchiveListing.Parse(await objects.Storage.ListAsync(ObjectName.Segments, cancellationToken)) is [.., var last] ? last.Last : 0;

    private (ObjectHeader Header, byte[] Bytes, int Batches) Build(string name, ObjectHeader last, IReadOnlyList<Batch> batches)
    {
        long size = 0;
        Batch[] taken = [.. batches.TakeWhile((batch, i) => (size += batch.Bytes) <= _objects.ObjectBytes || i == 0)];
        ObjectHeader header = taken[^1].Header with
        {
            Cluster = last.Cluster, Writer = last.Writer, Takeovers = [], From = taken[0].Header.From,
            Times = TimeRange.Join(taken.SelectMany(static batch => batch.Header.Times)),
        };
        return (header, ObjectSeal.Encode(name, header, [.. taken.SelectMany(static batch => batch.Blocks)], _objects.Keys), taken.Length);
    }

    /// <summary>A stored segment.</summary>
    internal sealed record Position(long Number, ObjectHeader Header)
    {
        /// <summary>The bytes of this writer's small segments up to this one.</summary>
        public long PackableBytes { get; init; }
    }
}
