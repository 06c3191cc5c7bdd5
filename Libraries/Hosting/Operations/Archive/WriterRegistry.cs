using System.Text.Json;
using Quorleans.Archive;
using Quorleans.Clerk;

namespace Quorleans.Hosting;

/// <summary>
/// Keeps two clusters from sharing an archive. The store records its recent writers, and up to which segment each may write. So a copy of
/// the cluster's disks, which has the same cluster id, does not know the archive's newest segment either.
/// </summary>
/// <param name="store">A Clerk for system keys.</param>
/// <param name="cluster">The cluster's id.</param>
internal sealed class WriterRegistry(IClerk store, Guid cluster) : IWriterRegistry
{
    private const int ReservedSegments = 8, MostWriters = 12;

    // A node with full memory still accepts a value that is not larger than the old one.
    private const int PaddedBytes = 1024;
    private Grant? _own;
    private Guid _predecessor;
    private Task _renewal = Task.CompletedTask;

    public static ReadOnlyMemory<byte> Key { get; } = "$archive/writers"u8.ToArray();

    /// <summary>The record of a new cluster that may adopt an archive.</summary>
    public static byte[] Adopting => new Record([], Adopts: true).Encode();

    /// <summary>Whether the last check has found another cluster's archive.</summary>
    public bool IsForeign { get; private set; }

    /// <summary>The newest segment by the last check, if the cluster may continue after it.</summary>
    public ObjectHeader? Accepted { get; private set; }

    /// <summary>A segment that the previous writer has stored for certain; null before <see cref="BeginAsync"/>.</summary>
    public long? Reached { get; private set; }

    /// <summary>Lets the next writer continue an archive of another cluster.</summary>
    public static Task AdoptAsync(IClerk store, CancellationToken cancellationToken) =>
        UpdateAsync(store, static record => record with { Adopts = true }, cancellationToken);

    /// <summary>Prepares an attempt to take over.</summary>
    public async Task BeginAsync(CancellationToken cancellationToken)
    {
        Accepted = null;
        Reached ??= Record.Decode((await store.GetAsync(Key, cancellationToken)).Value.Span).Writers is [var last, ..]
            ? last.UpTo - ReservedSegments - 1
            : 0;
    }

    /// <inheritdoc/>
    public async Task<bool> CheckAsync(long number, ObjectHeader? newest, CancellationToken cancellationToken)
    {
        Record record = Record.Decode((await store.GetAsync(Key, cancellationToken)).Value.Span);
        bool isOwn = newest?.Cluster == cluster && record.Writers.Any(grant => grant.Writer == newest.Writer && number <= grant.UpTo);
        (_predecessor, IsForeign) = (newest?.Writer ?? default, !isOwn && !record.Adopts);
        Accepted = IsForeign ? null : newest;
        // A lost end may come back. A run that went on before it would then have two cuts of one number.
        return !IsForeign ? isOwn && !(number < Reached) : throw new ArchiveException(ArchiveError.Foreign,
            newest is null ? $"The archive's newest segment, {ObjectName.OfSegment(number)}, is missing or damaged."
            : newest.Cluster == cluster ? "Another copy of this cluster's disks has written the archive."
            : "Another cluster has written the archive.");
    }

    /// <inheritdoc/>
    public async Task ReserveAsync(Guid writer, long number, CancellationToken cancellationToken)
    {
        // An upload seldom waits for the store, because the grant is renewed ahead.
        if (!Covers(writer, number)) await _renewal.IgnoreError();
        if (!Covers(writer, number)) await RenewAsync(writer, number, cancellationToken);
        else if (!Covers(writer, number + (ReservedSegments / 2)) && _renewal.IsCompleted)
            _renewal = RenewAsync(writer, number, cancellationToken);
    }

    /// <summary>Ends the permission to adopt, after a takeover. It must not let this cluster take the archive from a later owner.</summary>
    public async Task EndAdoptionAsync(CancellationToken cancellationToken)
    {
        IsForeign = false;
        await UpdateAsync(store, static record => record with { Adopts = false }, cancellationToken);
    }

    private static async Task UpdateAsync(IClerk store, Func<Record, Record> change, CancellationToken cancellationToken)
    {
        while (true)
        {
            GetResult found = await store.GetAsync(Key, cancellationToken);
            byte[] changed = change(Record.Decode(found.Value.Span)).Encode();
            if (found.Value.Span.SequenceEqual(changed)) return;
            if ((await store.CompareAndSetAsync(Key, found.Version, changed, cancellationToken)).Succeeded) return;
        }
    }

    private bool Covers(Guid writer, long number) => Volatile.Read(ref _own) is { } own && own.Writer == writer && number <= own.UpTo;

    private async Task RenewAsync(Guid writer, long number, CancellationToken cancellationToken)
    {
        Grant grant = new(writer, number + ReservedSegments);
        bool isWriting = _own?.Writer == writer && _own.UpTo >= number;
        await UpdateAsync(
            store, record => new Record([grant, .. Others(record).Take(MostWriters - 1)], record.Adopts && !isWriting), cancellationToken);
        Volatile.Write(ref _own, grant);

        // Failed takeovers must not displace the writer of the newest segment.
        IEnumerable<Grant> Others(Record record) =>
            record.Writers.Where(other => other.Writer != writer).OrderBy(other => other.Writer != _predecessor);
    }

    private sealed record Grant(Guid Writer, long UpTo);

    private sealed record Record(Grant[] Writers, bool Adopts)
    {
        public static Record Decode(ReadOnlySpan<byte> value) =>
            value.IsEmpty ? new([], Adopts: false) : JsonSerializer.Deserialize<Record>(value, OwnJson.Web)!;

        public byte[] Encode()
        {
            byte[] json = JsonSerializer.SerializeToUtf8Bytes(this, OwnJson.Web);
            return [.. json, .. Enumerable.Repeat((byte)' ', Math.Max(0, PaddedBytes - json.Length))];
        }
    }
}
