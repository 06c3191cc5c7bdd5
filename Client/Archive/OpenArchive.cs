using Quorleans.Archive;
using Quorleans.Clerk;
using Quorleans.GrainInterfaces;
using Quorleans.Hosting;
using Quorleans.KeyValue;

namespace Quorleans.Client;

/// <summary>An archive that a command reads.</summary>
/// <param name="location">A folder's full path, or a URL.</param>
/// <param name="keys">Its keys.</param>
/// <param name="time">The clock.</param>
/// <param name="storage">Replaces the location's storage, in tests.</param>
internal sealed class OpenArchive(string location, ArchiveKeys keys, TimeProvider time, TimedStorage? storage = null) : IDisposable
{
    private static readonly TimeSpan PointTimeout = TimeSpan.FromSeconds(10), Pause = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan RetryTimeout = TimeSpan.FromMinutes(15);
    private readonly ArchiveObjects _objects =
        new(new RetryingStorage(storage ?? ArchiveLocation.Open(location, time), RetryTimeout, time), keys) { Time = time };

    /// <inheritdoc cref="RetryingStorage.Warn"/>
    public Action<string>? Warn { init => ((RetryingStorage)_objects.Storage).Warn = value; }

    /// <summary>The location, without credentials.</summary>
    public string Name => ArchiveLocation.Describe(location);

    /// <summary>The answer of the cluster that has named the location; null if none was asked.</summary>
    public ArchiveStatus? Status { get; init; }

    /// <summary>Lists the archive.</summary>
    /// <exception cref="ClientException">It has no objects.</exception>
    public async Task<ArchiveReader> ReadAsync(CancellationToken cancellationToken)
    {
        ArchiveReader reader = await ArchiveReader.OpenAsync(_objects, cancellationToken);
        return reader.Listing.Newest > 0 || reader.Listing.Bases.Count > 0
            ? reader
            : throw new ClientException($"there is no archive in {Name}; --archive names its place as this machine sees it");
    }

    /// <summary>Lets a running cluster store a restore point that has all writes up to now.</summary>
    /// <returns>The point's time; null if none that can be restored arrives soon.</returns>
    public Task<long?> AwaitPointAsync(IClerk store, CancellationToken cancellationToken) =>
        AwaitPointAsync(store, PointTimeout, cancellationToken);

    /// <summary>Does the same with another timeout.</summary>
    public async Task<long?> AwaitPointAsync(IClerk store, TimeSpan timeout, CancellationToken cancellationToken)
    {
        byte[] key = ArchiveContent.Mark.ToArray(), mark = Guid.NewGuid().ToByteArray();
        await store.PutAsync(key, mark, cancellationToken);
        (long Newest, int Bases) seen = default;
        for (long start = time.GetTimestamp(); time.GetElapsedTime(start) < timeout;)
        {
            await Task.Delay(Pause, time, cancellationToken);
            ArchiveReader reader = await ReadAsync(cancellationToken);
            (long Newest, int Bases) listed = (reader.Listing.Newest, reader.Listing.Bases.Count);
            if (listed == seen || listed.Bases == 0) continue;
            seen = listed;

            // Another command may replace the mark before a restore point has it. Its mark is later, and so proves the same.
            ReadOnlyMemory<byte> latest = (await store.GetAsync(key, cancellationToken)).Value;
            try
            {
                RestorePoint point = await reader.FindAsync(null, cancellationToken);
                // The value shows that the archive is this cluster's. A copy reads the archive of its original.
                if (reader.Listing.FindDamage(point) is null && await point.ReadAsync(KeyRange.OfKey(key), cancellationToken)
                    .AnyAsync(item => item.Value.Span.SequenceEqual(mark) || item.Value.Span.SequenceEqual(latest.Span), cancellationToken))
                    return point.Cut.TimeMs;
            }
            catch (ArchiveException e) when (!e.IsOutage)
            {
                // The newest point is damaged, and the writer may heal it in time. Earlier points do not depend on it.
            }
        }

        return null;
    }

    /// <summary>Adds the last time that restores to the error of the newest point.</summary>
    /// <returns>Null if no time restores, or the cause is a failed request or a missing key.</returns>
    public async Task<ArchiveException?> AdviseAsync(ArchiveException error, CancellationToken cancellationToken)
    {
        if (error.IsOutage || error.Kind is ArchiveError.Locked or ArchiveError.Different) return null;
        ArchiveListing listing = await ArchiveListing.ReadAsync(_objects.Storage, cancellationToken);
        // A summary reads only headers, so it would not notice a damaged block.
        ArchiveReader reader = new(_objects, error.ObjectName is { } name ? listing.WithDamaged(name) : listing);
        return (await reader.SummarizeAsync(cancellationToken)).Times is [.., var last]
            ? new(error.Kind,
                $"{error.Message} To restore the last time that does not need it, add --at {TimeRange.FormatExactly(last.ToMs)}")
            : null;
    }

    /// <inheritdoc/>
    public void Dispose() => _objects.Storage.Dispose();
}
