using System.Security.Cryptography;
using Quorleans.Clerk;
using Quorleans.Providers.Indexes;
using Quorleans.Providers.Shapes;
using Quorleans.Providers.States;

namespace Quorleans.Providers.Rewriting;

/// <summary>One call of <see cref="GrainStates.RewriteAsync"/>. It needs no lock, because each step compares a record's version.</summary>
/// <param name="indexes">The provider's store.</param>
/// <param name="classes">The build's classes.</param>
/// <param name="recorder">The provider's catalog.</param>
/// <param name="providers">See <see cref="RewriteMark.Providers"/>.</param>
/// <param name="progress">Gets the counts after each batch.</param>
internal sealed class RewriteRun(
    StateIndexes indexes, StateClasses classes, ShapeRecorder recorder, uint[] providers, IProgress<RewriteProgress>? progress)
{
    // Few writes are in flight, so that those of the grains do not queue behind them.
    private const int ConcurrentStates = 16, MostWriters = 10_000;
    private readonly RangeReader _read = RangeReaders.Of(indexes.Clerk);
    private RewriteProgress _done = new(0, 0);
    private long _failures;
    private string? _firstFailure;

    private StateCatalog States => new(_read) { ShowsDamaged = true };

    /// <summary>Rewrites some grain types; for null, all of the application's.</summary>
    public async Task<RewriteProgress> RunAsync(GrainType[]? types, CancellationToken cancellationToken)
    {
        await recorder.StartAsync(cancellationToken).ConfigureAwait(false);
        ShapeCatalog catalog = await ShapeCatalog.ReadAsync(_read, indexes.Scope, cancellationToken).ConfigureAwait(false);

        // The keys show the arguments of generic types, and the catalog shows the types whose keys are all hashed.
        types ??= await States.TypesAsync(indexes.Scope, cancellationToken)
            .Union(catalog.Grains.Where(static one => !one.Type.Contains('`')).Select(static one => GrainType.Create(one.Type))
                .ToAsyncEnumerable())
            .Where(type => classes.GrainOf(type) is { } grain && !GrainClasses.IsOfOrleans(grain))
            .ToArrayAsync(cancellationToken).ConfigureAwait(false);
        List<(GrainType Type, RewriteMark Mark)> finished = [];
        foreach (GrainType type in types)
        {
            if (await RewriteAsync(type, Begin(type, catalog), cancellationToken).ConfigureAwait(false) is { } mark)
                finished.Add((type, mark));
        }

        // A type counts as done only now, so that the call after an interruption does not read the earlier types again.
        foreach ((GrainType type, RewriteMark mark) in finished)
            await SaveAsync(type, mark with { After = null }, cancellationToken).ConfigureAwait(false);
        return _failures == 0 ? _done : throw new QuorleansStorageException(ClerkError.Invalid, OperationOutcome.DidNotHappen,
            $"{_failures} of {_done.States} states could not be rewritten, and are unchanged. The others are done. Correct or clear them, "
            + $"and call RewriteAsync again. The first is {_firstFailure}");
    }

    private RewriteMark Begin(GrainType type, ShapeCatalog catalog)
    {
        (Type grain, string name) = (classes.GrainOf(type)!, GrainShape.NameOf(type));
        Dictionary<string, StateReading?> own = classes.ReadingsOf(grain);
        string[] epochs =
        [
            .. from recorded in catalog.FindGrain(name)?.Readings ?? []
               where recorded.Value is { Epoch: not null } reading && reading.ConvertsAs(own.GetValueOrDefault(recorded.Key))
               select recorded.Value!.Epoch!,
        ];
        object[] build =
        [
            epochs, classes.Overlay(ShapeCatalog.Empty, name.Equals).Classes.Select(ShapeCatalog.HashOf).Order(StringComparer.Ordinal),
            GrainClasses.DeclarationsOf(grain).Select(static one => one.Class).Append(grain).Select(static of => of.Module.ModuleVersionId),
        ];
        return new(Convert.ToHexString(SHA256.HashData(ShapeCatalog.Encode(build)))) { After = "", Epochs = epochs, Providers = providers };
    }

    /// <returns>The last position; null if a state has failed.</returns>
    private async Task<RewriteMark?> RewriteAsync(GrainType type, RewriteMark mark, CancellationToken cancellationToken)
    {
        RewriteMark? saved = await RewriteMark.ReadAsync(_read, indexes.Scope, type, cancellationToken).ConfigureAwait(false);
        if (saved is { After: not null } && saved.Build == mark.Build) mark = saved;
        (long failures, RewriteProgress before, long rewritten) = (_failures, _done, mark.Rewritten);
        byte[] from = mark.After is [_, ..] after ? [.. IndexKeys.Bytes(after), 0] : [];
        IAsyncEnumerable<StateEntry> rest =
            States.ListAsync(indexes.Scope, type, from, RangeReaders.All, cancellationToken).Where(static state => state.Record.Exists);
        ParallelOptions options = new() { MaxDegreeOfParallelism = ConcurrentStates, CancellationToken = cancellationToken };
        await foreach (List<StateEntry> batch in StateRewriter.InBatchesAsync(rest).ConfigureAwait(false))
        {
            await Parallel.ForEachAsync(batch, options, async (state, token) =>
            {
                if (await TryRewriteAsync(state, token).ConfigureAwait(false)) Interlocked.Increment(ref rewritten);
            }).ConfigureAwait(false);
            if (mark.Writers.Count < MostWriters) mark.Writers.UnionWith(batch.Select(static state => state.Record.Write.Writer));
            mark = mark with { After = batch[^1].Key.ToString(), States = mark.States + batch.Count, Rewritten = rewritten };

            // The position stays before a state that has failed, so that the next call tries it again.
            if (_failures == failures) await SaveAsync(type, mark, cancellationToken).ConfigureAwait(false);
            progress?.Report(Total());
        }

        _done = Total();
        return _failures == failures ? mark : null;

        RewriteProgress Total() => new(before.States + mark.States, before.Rewritten + mark.Rewritten);
    }

    private async Task<bool> TryRewriteAsync(StateEntry state, CancellationToken cancellationToken)
    {
        if (classes.Find(state.Grain.Type, state.Name) is not { } type) return false;
        try
        {
            return state.Damage is null
                ? await indexes.Rewriter.ReplaceAsync(state, ConvertAsync, cancellationToken).ConfigureAwait(false)
                : throw new InvalidDataException(state.Damage);
        }
        catch (Exception e) when (e is not ClerkException && StateClass.IsRefusal(e))
        {
            if (Interlocked.Increment(ref _failures) == 1) _firstFailure = $"the state '{state.Name}' of {state.Grain}: {e.Message}";
            return false;
        }

        async ValueTask<ReadOnlyMemory<byte>> ConvertAsync(ReadOnlyMemory<byte> content)
        {
            if (!type.Knows(content.Span)) return content;
            content = await type.RewriteAsync(content, cancellationToken).ConfigureAwait(false);
            if (type.Recorder is { } own) await own.BeforeWriteAsync(state.Grain.Type, type.Type, cancellationToken).ConfigureAwait(false);
            return content;
        }
    }

    private async Task SaveAsync(GrainType type, RewriteMark mark, CancellationToken cancellationToken) => await indexes.Clerk
        .PutAsync(RewriteMark.KeyOf(indexes.Scope, type), ShapeCatalog.Encode(mark), cancellationToken).ConfigureAwait(false);
}
