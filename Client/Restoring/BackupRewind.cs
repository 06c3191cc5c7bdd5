using Quorleans.Clerk;
using Quorleans.Client.Backup;
using Quorleans.Client.States;
using Quorleans.KeyValue;
using Quorleans.Providers.Repair;
using Quorleans.Providers.Shapes;
using Quorleans.Providers.States;

namespace Quorleans.Client;

/// <summary>Restores one grain from a backup. Its states and reminders that the backup lacks stay.</summary>
/// <param name="store">The store.</param>
/// <param name="items">The grain's states and reminders in the backup.</param>
/// <param name="overwrites">Whether they may replace others. Cleared states are always replaced.</param>
internal sealed class BackupRewind(GrainStore store, List<GrainItem> items, bool overwrites) : GrainRewind(store)
{
    private bool _isChecked;

    /// <inheritdoc/>
    protected override int ConflictStatus => ExitCode.NotMet;

    /// <summary>Reads a whole backup, and keeps the keys of the grains that the user may mean, the catalogs and the backlog.</summary>
    /// <exception cref="ClientException">The backup is damaged.</exception>
    public static async Task<RangeReader> FindAsync(
        ClientContext context, BackupReader backup, long backupBytes, GrainId[] grains, CancellationToken cancellationToken)
    {
        // The part of a key after its scope is the same in all scopes.
        StateScope any = new("", "");
        byte[][] states = [.. grains.Select(grain => any.StateOf(grain, "").Record[any.Below(StateScope.StatesRoot).Length..])];
        byte[][] reminders = [.. grains.Select(grain => any.Reminders().OfGrain(grain)[any.Below(StateScope.RemindersRoot).Length..])];
        List<ScanItem> kept = [];
        BacklogFilter backlog = new(context.Time.GetUtcNow());
        long keys = 0, keptBytes = 0;
        using (ProgressLine progress = new(context.Output, context.Time, "searched"))
        {
            await foreach ((ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value) in backup.ReadAsync(cancellationToken))
            {
                progress.Report(++keys, backup.Position, backupBytes);
                if (backlog.Wants(key.Span, value.Span)) kept.Add(new ScanItem(key.ToArray(), value.ToArray(), 1));
                bool isOfGrain = Belongs(key.Span, StateScope.StatesRoot, states) || Belongs(key.Span, KeyFamilies.Inboxes.Prefix, states)
                    || Belongs(key.Span, StateScope.RemindersRoot, reminders);
                if (!isOfGrain && !key.Span.StartsWith(ShapeCatalog.Root)) continue;
                if ((keptBytes += key.Length + value.Length) > MaxGrainBytes)
                    throw new ClientException("the grain has more than 1 GiB in the backup; restore all of it into a new cluster instead");
                kept.Add(new ScanItem(key.ToArray(), value.ToArray(), 1));
            }
        }

        if (backlog.HasOverflowed)
            context.Output.Error.WriteLine("warning: too many events were under way to trace all, so the restore may lose some");
        return RangeReaders.Of(kept);
    }

    /// <summary>Compares all items before the first write.</summary>
    /// <exception cref="ClientException">The store has another item of the same name.</exception>
    public async Task CheckAsync(CancellationToken cancellationToken)
    {
        if (!overwrites) await RunAsync(writes: false, static _ => { }, cancellationToken);
        _isChecked = true;
    }

    /// <inheritdoc/>
    protected override IAsyncEnumerable<Step> ReadAsync(CancellationToken cancellationToken) => items
        .Select(item => Restore(item, savedETag: null, cancellationToken))
        .Select(step => step with { Compare = async () => Allow(await step.Compare()) }).ToAsyncEnumerable();

    private Difference? Allow(Difference? difference)
    {
        if (overwrites || difference is null or { Effect: Create }) return difference;
        throw _isChecked
            ? new ClientException("the grain changed a state while it was being restored; repeat the command with --overwrite")
                { ExitCode = ConflictStatus }
            : ClientException.Usage(
                $"the store has another {difference.Subject} than the backup; --overwrite replaces it. Nothing was restored");
    }

    private static bool Belongs(ReadOnlySpan<byte> key, ReadOnlySpan<byte> root, byte[][] grains)
    {
        if (!key.StartsWith(root) || key.IndexOf((byte)'{') is not (>= 0 and int tag)) return false;
        ReadOnlySpan<byte> rest = key[(tag + key[tag..].IndexOf((byte)'/') + 1)..];
        foreach (byte[] grain in grains)
            if (rest.StartsWith(grain)) return true;
        return false;
    }
}
