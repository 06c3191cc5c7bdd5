using System.Text;
using Orleans.Storage;
using Quorleans.Clerk;
using Quorleans.Client.Backup;
using Quorleans.Providers.Reminders;
using Quorleans.Providers.States;
using Quorleans.Providers.Storage;

namespace Quorleans.Client.States;

/// <summary>Brings the states and reminders of one grain back from a backup.</summary>
/// <param name="context">Shows the progress.</param>
/// <param name="store">The store.</param>
internal sealed class GrainRestore(ClientContext context, GrainStore store)
{
    /// <summary>The limit of one grain's keys and values in memory.</summary>
    public const long MaxGrainBytes = 1L << 30;

    /// <summary>Reads a whole backup, and keeps the keys of the grains that the user may mean.</summary>
    /// <returns>Their states and reminders.</returns>
    /// <exception cref="ClientException">The backup is damaged.</exception>
    public async Task<List<GrainItem>> FindAsync(
        BackupReader backup, long backupBytes, GrainId[] grains, ScopeFilter scopes, CancellationToken cancellationToken)
    {
        // The part of a key after its scope is the same in all scopes.
        StateScope any = new("", "");
        byte[][] states = [.. grains.Select(grain => any.StateOf(grain, "").Record[any.Below(StateScope.StatesRoot).Length..])];
        byte[][] reminders = [.. grains.Select(grain => any.Reminders().OfGrain(grain)[any.Below(StateScope.RemindersRoot).Length..])];
        List<ScanItem> kept = [];
        long keys = 0, keptBytes = 0;
        using (ProgressLine progress = new(context.Output, context.Time, "searched"))
        {
            await foreach ((ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value) in backup.ReadAsync(cancellationToken))
            {
                progress.Report(++keys, backup.Position, backupBytes);
                if (!Belongs(key.Span, StateScope.StatesRoot, states) && !Belongs(key.Span, StateScope.RemindersRoot, reminders)) continue;
                if ((keptBytes += key.Length + value.Length) > MaxGrainBytes)
                    throw new ClientException("the grain has more than 1 GiB in the backup; restore all of it into a new cluster instead");
                kept.Add(new ScanItem(key.ToArray(), value.ToArray(), 1));
            }
        }

        return await ReadAsync(kept, scopes, cancellationToken).ToListAsync(cancellationToken);
    }

    /// <summary>Reads the states and reminders in some keys of the store.</summary>
    public static IAsyncEnumerable<GrainItem> ReadAsync(List<ScanItem> keys, ScopeFilter scopes, CancellationToken cancellationToken) =>
        GrainSnapshot.ReadAsync(RangeReaders.Of(keys), scopes, type: null, cancellationToken).Select(static one => one.Item);

    /// <summary>Compares an item with the store.</summary>
    /// <returns>Null if the store has the same. Otherwise whether it has another one, and the write that fails if that changes.</returns>
    public async Task<(bool Replaces, Func<Task> Write)?> PlanAsync(GrainItem item, CancellationToken cancellationToken)
    {
        if (item is StateItem state)
        {
            StateKey key = item.Scope.StateOf(item.Grain, item.Name);
            (StateETag etag, byte[]? content, bool lacksParts) = await store.ReadToReplaceAsync(key, cancellationToken);
            return !lacksParts && GrainStore.AreEqual(content, state.Content)
                ? null
                : (lacksParts || content is not null, () => store.WriteAsync(key, etag, state.Content, cancellationToken));
        }

        byte[] name = ItemWriter.KeyOf(item), row = ReminderRow.Encode(((ReminderItem)item).Entry);
        GetResult stored = await store.Clerk.GetAsync(name, cancellationToken);
        return stored.Found && stored.Value.Span.SequenceEqual(row)
            ? null
            : (stored.Found, () => store.Clerk.PutAsync(name, row, cancellationToken));
    }

    /// <summary>Writes the items of one grain, after it has checked all of them.</summary>
    /// <param name="items">The items.</param>
    /// <param name="overwrites">Whether they may replace other states and reminders. Cleared states are always replaced.</param>
    /// <param name="cancellationToken">Gives up.</param>
    /// <returns>The number of items that were not in the store as they are in the backup.</returns>
    /// <exception cref="ClientException">The store has another item of the same name.</exception>
    public async Task<int> WriteAsync(IReadOnlyList<GrainItem> items, bool overwrites, CancellationToken cancellationToken)
    {
        List<Func<Task>> writes = [];
        foreach (GrainItem item in items)
        {
            if (await PlanAsync(item, cancellationToken) is not { } plan) continue;
            if (plan.Replaces && !overwrites)
                throw ClientException.Usage($"the store has another {item} than the backup; --overwrite replaces it. Nothing was restored");
            writes.Add(plan.Write);
        }

        try
        {
            foreach (Func<Task> write in writes) await write();
        }
        catch (InconsistentStateException e)
        {
            throw new ClientException("the grain changed a state while it was being restored; repeat the command with --overwrite", e)
            {
                ExitCode = ExitCode.NotMet,
            };
        }

        return writes.Count;
    }

    /// <summary>Splits <c>TYPE/KEY</c> at its first slash, as Orleans does.</summary>
    /// <exception cref="ClientException">It has none.</exception>
    public static (GrainType Type, string Key) Parse(string grain) => grain.Split('/', 2) is [{ Length: > 0 } type, var key]
        ? (new GrainType(Encoding.UTF8.GetBytes(type)), key)
        : throw ClientException.Usage($"--grain is {GrainText.Quote(grain)}; write TYPE/KEY, such as cart/ann");

    private static bool Belongs(ReadOnlySpan<byte> key, ReadOnlySpan<byte> root, byte[][] grains)
    {
        if (!key.StartsWith(root) || key.IndexOf((byte)'{') is not (>= 0 and int tag)) return false;
        ReadOnlySpan<byte> rest = key[(tag + key[tag..].IndexOf((byte)'/') + 1)..];
        foreach (byte[] grain in grains)
            if (rest.StartsWith(grain)) return true;
        return false;
    }
}
