using System.Text;
using Quorleans.Clerk;
using Quorleans.Providers;

namespace Quorleans.Client.States;

/// <summary>Copies a source's states and reminders into the store, with bounded memory. It can be repeated.</summary>
/// <remarks>It reads and checks the whole source before the first write, so a source that fails changes nothing.</remarks>
/// <param name="context">Shows the progress.</param>
/// <param name="store">The store.</param>
/// <param name="overwrites">Whether the source's items replace newer ones, and bring deleted ones back.</param>
internal sealed class GrainImporter(ClientContext context, GrainStore store, bool overwrites)
{
    private const int MaxOpenItems = 512, MaxOpenBytes = 8 << 20;

    /// <summary>Imports all items.</summary>
    /// <param name="source">The source.</param>
    /// <param name="onlyChecks">Whether to end before the first write.</param>
    /// <param name="cancellationToken">Interrupts the import.</param>
    /// <exception cref="ClientException">The source, an item or the store failed. The message says how much was imported.</exception>
    public async Task<ImportSummary> ImportAsync(IImportSource source, bool onlyChecks, CancellationToken cancellationToken)
    {
        ImportSummary summary = new();
        ItemWriter writer = new(store, overwrites, source.IsFile);
        using ImportSpool spool = OnDisk(static () => new ImportSpool());
        try
        {
            await ReadAsync(source, writer, spool, summary, cancellationToken);
        }
        catch (Exception e) when (e is ClientException or OperationCanceledException or IOException)
        {
            string cause = cancellationToken.IsCancellationRequested ? "interrupted"
                : e is ClientException ? e.Message.TrimEnd('.') : $"{source.Name} cannot be read: {e.Message.TrimEnd('.')}";
            throw new ClientException($"{cause}{(cause.EndsWith('?') ? "" : ".")} Nothing was imported", e)
            {
                ExitCode = (e as ClientException)?.ExitCode ?? ExitCode.Error,
            };
        }

        if (source.Remark is { } remark) context.Output.Error.WriteLine(remark);
        if (!onlyChecks) await WriteAsync(writer, spool, summary, cancellationToken);
        return summary;
    }

    private async Task ReadAsync(
        IImportSource source, ItemWriter writer, ImportSpool spool, ImportSummary summary, CancellationToken cancellationToken)
    {
        using ProgressLine progress = new(context.Output, context.Time, "read", "states and reminders");
        await foreach (GrainItem item in source.ReadAsync(cancellationToken))
        {
            if (writer.ProblemOf(item) is { } problem)
                throw ClientException.Usage($"{source.Name} has {item.Describe(store.Names)}, but {problem}");
            OnDisk(() => spool.Add(item));
            if (item is StateItem) summary.States++;
            else summary.Reminders++;
            progress.Report(spool.Count, spool.Bytes);
        }

        OnDisk(spool.Complete);
    }

    private async Task WriteAsync(ItemWriter writer, ImportSpool spool, ImportSummary summary, CancellationToken cancellationToken)
    {
        using ProgressLine progress = new(context.Output, context.Time, "imported", "states and reminders");
        Queue<(GrainItem Item, string Key, int Bytes, Task<ImportOutcome> Write)> open = [];
        HashSet<string> openKeys = new(StringComparer.Ordinal);
        long openBytes = 0, doneBytes = 0;
        ClientException? failure = null;
        foreach (GrainItem item in spool.Read())
        {
            string key = Encoding.ASCII.GetString(ItemWriter.KeyOf(item));
            // An item that occurs twice waits for its first occurrence.
            while (open.Count >= MaxOpenItems || openBytes >= MaxOpenBytes || openKeys.Contains(key)) await EndOldestAsync();
            if (failure is not null || cancellationToken.IsCancellationRequested) break;
            int bytes = ImportSpool.ContentOf(item)?.Length ?? 0;
            open.Enqueue((item, key, bytes, writer.WriteAsync(item)));
            openKeys.Add(key);
            openBytes += bytes;
        }

        while (open.Count > 0) await EndOldestAsync();
        if (summary.Done == spool.Count) return;
        throw new ClientException($"{failure?.Message ?? "interrupted"}. {summary.Done} of {spool.Count} states and reminders are done; "
            + "repeat the command to import the rest");

        async Task EndOldestAsync()
        {
            (GrainItem item, string key, int bytes, Task<ImportOutcome> write) = open.Dequeue();
            try
            {
                summary.Add(item, store.Names, await write);
                progress.Report(summary.Done, doneBytes += bytes, spool.Bytes);
            }
            catch (Exception e) when (e is ClerkException or QuorleansStorageException or OrleansException or ClientException)
            {
                failure ??= e as ClientException
                    ?? new ClientException($"{item.Describe(store.Names)}: {GrainText.Escape(e.Message).TrimEnd('.')}", e);
            }

            openKeys.Remove(key);
            openBytes -= bytes;
        }
    }

    private static void OnDisk(Action write) => OnDisk(() =>
    {
        write();
        return true;
    });

    private static T OnDisk<T>(Func<T> write)
    {
        try
        {
            return write();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new ClientException($"the import needs room for a copy of its source in {Path.GetTempPath()} "
                + $"({e.Message.TrimEnd('.')}); TMPDIR names another folder", e);
        }
    }
}

/// <summary>The result of an import.</summary>
internal sealed class ImportSummary
{
    private const int MostNamed = 5;

    /// <summary>The states in the source.</summary>
    public long States { get; set; }

    /// <summary>The reminders in the source.</summary>
    public long Reminders { get; set; }

    /// <summary>The items with <see cref="ImportOutcome.Written"/>.</summary>
    public long Written { get; private set; }

    /// <summary>The items with <see cref="ImportOutcome.Equal"/>.</summary>
    public long Equal { get; private set; }

    /// <summary>The items with <see cref="ImportOutcome.Kept"/>.</summary>
    public long Kept { get; private set; }

    /// <summary>The items of all outcomes.</summary>
    public long Done => Written + Equal + Kept;

    /// <summary>The names of the first items that were kept.</summary>
    public List<string> FirstKept { get; } = [];

    /// <summary>Counts an outcome.</summary>
    public void Add(GrainItem item, Hosting.GrainNames names, ImportOutcome outcome)
    {
        if (outcome == ImportOutcome.Written) Written++;
        else if (outcome == ImportOutcome.Equal) Equal++;
        else if (Kept++ < MostNamed) FirstKept.Add(item.Describe(names));
    }
}
