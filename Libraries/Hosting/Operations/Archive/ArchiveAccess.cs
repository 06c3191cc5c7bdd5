using Microsoft.Extensions.DependencyInjection;
using Quorleans.Archive;

namespace Quorleans.Hosting;

/// <summary>The restorable times, as the status page gets them.</summary>
/// <param name="Times">The times, in the order in which they were written.</param>
/// <param name="Problem">The first error in reading the archive; null if there is none.</param>
internal sealed record ArchiveOverview(TimeRange[] Times, string? Problem);

/// <summary>Reads a process's archive for its pages, which share the cached headers. Thread-safe.</summary>
/// <param name="silo">Returns the services of a silo or a client; null while there are none.</param>
/// <param name="stopped">Closes the storage.</param>
internal sealed class ArchiveAccess(Func<IServiceProvider?> silo, CancellationToken stopped)
{
    private static readonly TimeSpan Freshness = TimeSpan.FromSeconds(20);
    private readonly Lock _lock = new();
    private ArchiveObjects? _objects;
    private (Task<ArchiveOverview?>? Task, long At) _look;

    /// <summary>Lists the archive, and reads it.</summary>
    /// <returns>Null if the process has no setting for an archive.</returns>
    /// <exception cref="ArchiveException">The archive cannot be read.</exception>
    public async Task<T?> ReadAsync<T>(Func<ArchiveReader, Task<T>> read, CancellationToken cancellationToken)
        where T : class
    {
        if (Open() is not { } objects) return null;
        for (bool mayRepeat = true; ; mayRepeat = false)
        {
            ArchiveReader reader = await ArchiveReader.OpenAsync(objects, cancellationToken);
            HashSet<string> listed = [.. reader.Listing.Log.Concat(reader.Listing.Bases).Select(static name => name.Text)];
            objects.Forget(name => !listed.Contains(name));
            try
            {
                return await read(reader);
            }
            catch (ArchiveException e) when (mayRepeat && e.ObjectName is not null)
            {
                // The writer may have moved a segment into a pack meanwhile.
                objects.Forget(name => name == e.ObjectName);
            }
        }
    }

    /// <summary>The restorable times; null without an archive. Readers share a result for a while, as requests cost money.</summary>
    public Task<ArchiveOverview?> LookAsync()
    {
        if (Open() is null) return Task.FromResult<ArchiveOverview?>(null);
        lock (_lock)
        {
            if (_look.Task is { } known && (!known.IsCompleted || TimeProvider.System.GetElapsedTime(_look.At) < Freshness)) return known;
            using (ExecutionContext.SuppressFlow()) _look = (Task.Run(SummarizeAsync), TimeProvider.System.GetTimestamp());
            return _look.Task;
        }
    }

    private async Task<ArchiveOverview?> SummarizeAsync()
    {
        try
        {
            ArchiveSummary? summary = await ReadAsync(reader => reader.SummarizeAsync(stopped), stopped);
            return summary is null ? null : new(summary.Times, summary.Problems.FirstOrDefault());
        }
        catch (ArchiveException e)
        {
            return new([], e.Message);
        }
    }

    private ArchiveObjects? Open()
    {
        IServiceProvider? services = silo();
        ArchiveOptions? options = (services?.GetService<SiloPlan>() ?? services?.GetService<NodeHost>()?.Plan)?.Archive;
        lock (_lock)
        {
            if (_objects is not null || options is null) return _objects;
            TimeProvider time = TimeProvider.System;
            RetryingStorage storage = new(ArchiveLocation.Open(options.Location, time), TimeSpan.FromSeconds(1), time);
            _objects = new ArchiveObjects(storage, new ArchiveKeys(options.Key)) { Time = time };
            stopped.Register(_objects.Storage.Dispose);
            return _objects;
        }
    }
}
