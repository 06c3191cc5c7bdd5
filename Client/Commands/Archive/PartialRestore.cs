using System.CommandLine;
using Quorleans.Archive;
using Quorleans.Clerk;
using Quorleans.Client.States;
using Quorleans.Hosting;
using Quorleans.Providers.States;

namespace Quorleans.Client.Commands;

/// <summary>The part of <c>archive restore</c> that writes into the running cluster.</summary>
internal sealed class PartialRestore
{
    private const int ShownDifferences = 20, ShownValues = 3, Columns = 80;
    private readonly ClientContext _context;
    private readonly GrainOptions _grains = new();
    private readonly Option<string?> _grain = new("--grain")
        { Description = "Restore this grain's states and reminders.", HelpName = "TYPE/KEY" };
    private readonly Option<string?> _type = new("--type") { Description = "Restore those of all grains of this type.", HelpName = "TYPE" };
    private readonly Option<string?> _prefix = new("--prefix") { Description = "Restore the keys with this prefix.", HelpName = "P" };
    private readonly Option<bool> _yes = new("--yes")
        { Description = "Write. Without this option the command only shows the differences." };
    private readonly Option<bool> _removeImported = new("--remove-imported")
        { Description = "Also remove what MigrateFrom or an import has copied since. Mirrored writes then delete the originals." };

    public PartialRestore(Command command, ClientContext context)
    {
        (_context, Choices) = (context, [_grain, _type, _prefix]);
        Options = [_yes, _removeImported, _grains.Service, _grains.Prefix, _grains.KeyType];
        foreach (Option option in Choices.Concat(Options)) command.Add(option);
        // An unset variable in a script must not select all keys.
        OptionRules.RefuseEmpty(_prefix);
    }

    /// <summary>The options of which each selects a part.</summary>
    public Option[] Choices { get; }

    /// <summary>Its other options.</summary>
    public Option[] Options { get; }

    private ClientOutput Output => _context.Output;

    /// <summary>Shows the differences, or removes them.</summary>
    /// <returns>The exit status.</returns>
    public async Task<int> RunAsync(ParseResult parsed, ArchiveSource source, long? timeMs, CancellationToken cancellationToken)
    {
        await using ICluster cluster = await _context.Connector.ConnectAsync(_context.Options.ConnectOptions(parsed), cancellationToken);
        await cluster.RequireOperatorAsync(cancellationToken);
        using OpenArchive archive = await source.OpenAsync(_context, parsed, cluster, cancellationToken);
        GrainStore store = new(cluster);

        // The newest point of an idle store is up to a minute old.
        ArchiveReader reader = await archive.ReadAsync(cancellationToken);
        if (timeMs is not { } wanted || await reader.EndsBeforeAsync(wanted, cancellationToken))
        {
            await archive.AwaitPointAsync(store.Clerk, cancellationToken);
            reader = await archive.ReadAsync(cancellationToken);
        }

        if (parsed.GetValue(_grain) is null) cluster.NameTarget(Output);
        RestorePoint point = await ArchiveRestoreCommand.FindAsync(Output, reader, timeMs, cancellationToken);
        Rewind rewind = await SelectAsync(parsed, reader, point, store, cluster.Clerk, cancellationToken);
        if (rewind is ArchiveRewind ofGrains) await ofGrains.LoadEventsAsync(reader, cancellationToken);
        bool isJson = parsed.GetValue(_context.Options.Json), writes = parsed.GetValue(_yes);

        // The first pass also shows that the archive has everything, before the first write.
        (Dictionary<string, long> counts, long compared) = await CountAsync(rewind, writes: false, shows: !isJson, cancellationToken);
        if (compared == 0)
            throw GrainOptions.NotFound("neither the restore point nor the store has anything that matches; see: grains types");

        bool differs = counts.Keys.Any(static effect => effect != Rewind.Keep);
        if (rewind is ArchiveRewind selected) await WarnAsync(selected, store, point, differs, cancellationToken);
        if (!writes) return Report(parsed, rewind, counts, null, differs, isDone: false);

        (string? undo, string selection) = (null, Repeat(parsed, rewind, store.Names));
        try
        {
            if (differs)
            {
                if (await archive.AwaitPointAsync(store.Clerk, cancellationToken) is { } undoMs)
                    undo = $"archive restore --at {TimeRange.FormatExactly(undoMs)}{selection}{source.Repeat(parsed)} --yes";
                Output.Error.WriteLine(undo is null
                    ? "warning: this archive gets no new restore point from the cluster, so it cannot undo the restore"
                    : $"To undo it: {ForShell(parsed, undo)}");
                (counts, _) = await CountAsync(rewind, writes: true, shows: false, cancellationToken);
            }
        }
        finally
        {
            if (rewind is GrainRewind grains) await grains.FinishAsync(cluster, Output);
        }

        return Report(parsed, rewind, counts, undo, differs, isDone: differs);
    }

    private static IEnumerable<string> LinesOf(Difference difference)
    {
        StateDifference[] values = [.. difference.Values().Take(ShownValues + 1)];
        yield return $"{difference.Effect,-8} {difference.Subject}";
        foreach (string line in values.Take(ShownValues).SelectMany(static one => DifferenceLines.Of(one, Columns - 2)))
            yield return $"  {line}";
        if (values.Length > ShownValues) yield return "  and more values";
    }

    private string ForShell(ParseResult parsed, string command) => $"quorleans {command}{_context.Options.Repeat(parsed)}";

    private string Repeat(ParseResult parsed, Rewind rewind, GrainNames names)
    {
        string rest = string.Concat(
            from option in (Option<string?>[])[_type, _grains.Service, _grains.Prefix]
            select ShellWord.Option(option.Name, parsed.GetValue(option)));
        if (rewind is not ArchiveRewind { Grains: var grains })
        {
            (string prefix, string form) = ShellWord.OfKey(PrefixOf(parsed));
            return ShellWord.Option(_prefix.Name, prefix) + ShellWord.Option(_grains.KeyType.Name, form == GrainName.Base64 ? form : null);
        }

        if (grains.Grain is not { } grain) return rest;
        (string name, string keyType) = names.ForCommand(grain);
        return ShellWord.Option(_grain.Name, name) + ShellWord.Option(_grains.KeyType.Name, keyType) + rest;
    }

    private byte[] PrefixOf(ParseResult parsed)
    {
        string text = parsed.GetValue(_prefix)!;
        if (parsed.GetValue(_grains.KeyType) != GrainName.Base64) return ShellArguments.ToBytes(text);
        return System.Buffers.Text.Base64.IsValid(text, out int bytes) && bytes > 0
            ? Convert.FromBase64String(text)
            : throw ClientException.Usage($"{GrainText.Quote(text)} is no prefix in Base64");
    }

    private async Task<Rewind> SelectAsync(
        ParseResult parsed, ArchiveReader archive, RestorePoint point, GrainStore store, IClerk clerk, CancellationToken cancellationToken)
    {
        if (parsed.GetValue(_prefix) is not null)
        {
            byte[] prefix = PrefixOf(parsed);
            return SystemKeys.Contains(prefix)
                ? throw ClientException.Usage($"keys with the prefix {TextEscaper.Quote(prefix)} are reserved; use --grain or --type")
                : new PrefixRewind(point, clerk, prefix);
        }

        StateScope[] scopes = await _grains.FindArchivedScopesAsync(parsed, store, point, cancellationToken);
        GrainNames live = await store.Names.WithAsync(RangeReaders.Of(store.Clerk), scopes.FirstOrDefault().ServiceId, cancellationToken);
        store.Names = await live.WithAsync(GrainSnapshot.ReaderOf(point), scopes, cancellationToken);
        LaterCopies? copies = parsed.GetValue(_removeImported) ? null : new(store.Clerk, archive, point);
        if (parsed.GetValue(_grain) is not { } named)
            return new ArchiveRewind(store, point, new(scopes, GrainOptions.TypeOf(parsed.GetValue(_type)!), null), copies);

        GrainId grain = await GrainKeys.PickAsync(_grains.NameOf(parsed, named), store.Names, ExistsAsync, writes: true, Output.Error);
        return new ArchiveRewind(store, point, Of(grain), copies);

        GrainSelection Of(GrainId one) => new(scopes, one.Type, one);

        async ValueTask<bool> ExistsAsync(GrainId one) => await Of(one).ListAsync(store, cancellationToken).AnyAsync(cancellationToken)
            || await Of(one).ReadAsync(point, cancellationToken).AnyAsync(cancellationToken);
    }

    private async Task<(Dictionary<string, long> Counts, long Items)> CountAsync(
        Rewind rewind, bool writes, bool shows, CancellationToken cancellationToken)
    {
        (Dictionary<string, long> counts, List<string> lines, long items, long differences) = ([], [], 0, 0);
        using (ProgressLine progress = new(Output, _context.Time, writes ? "restored" : "compared", "items"))
        {
            await rewind.RunAsync(
                writes,
                difference =>
                {
                    progress.Report(++items);
                    if (difference is null) return;
                    counts[difference.Effect] = counts.GetValueOrDefault(difference.Effect) + 1;
                    if (shows && ++differences <= ShownDifferences) lines.AddRange(LinesOf(difference));
                },
                cancellationToken);
        }

        foreach (string line in lines) Output.Out.WriteLine(line);
        if (differences > ShownDifferences) Output.Out.WriteLine($"and {GrainText.Count(differences - ShownDifferences, "other")}");
        return (counts, items);
    }

    private async Task WarnAsync(
        ArchiveRewind rewind, GrainStore store, RestorePoint point, bool differs, CancellationToken cancellationToken)
    {
        if (rewind.Imported > 0)
        {
            Output.Error.WriteLine($"note: {GrainText.Count(rewind.Imported, "item")} came from MigrateFrom or an import after that time."
                + "\n  A state goes back to its copy, or is kept as it is if the copy is unknown."
                + $"\n  To undo an import, add {_removeImported.Name}.");
        }

        if (await EndedSubscriptions.FindAsync(store, point, rewind.Grains, cancellationToken) is { } ended)
            Output.Error.WriteLine($"warning: {ended}");
        if (!differs) return;
        rewind.WarnOfEvents(Output.Error);
        await foreach (string one in DoubledValues.FindAsync(store, rewind.Imported == 0 ? point : null, rewind.Grains, cancellationToken))
            Output.Error.WriteLine($"warning: {one}");
    }

    private int Report(ParseResult parsed, Rewind rewind, Dictionary<string, long> counts, string? undo, bool differs, bool isDone)
    {
        string[] effects = [Rewind.Replace, Rewind.Create, Rewind.Remove];
        string Summary(string before, string after) => string.Join(
            ", ", effects.Select(effect => FormattableString.Invariant($"{counts.GetValueOrDefault(effect)} {before}{effect}{after}")));
        long kept = counts.GetValueOrDefault(Rewind.Keep);
        long events = (rewind as GrainRewind)?.Events?.Conclude().Count ?? 0;
        string rest = kept == 0 ? "" : FormattableString.Invariant($", {kept} kept");
        if (events > 0) rest += $", {GrainText.Count(events, "event")} to resend";
        if (parsed.GetValue(_context.Options.Json))
        {
            Output.WriteJson(line =>
            {
                foreach (string effect in effects) line.WriteNumber(effect, counts.GetValueOrDefault(effect));
                line.WriteBoolean("written", isDone);
                line.WriteString("undo", undo);
                line.WriteString("undoCommand", undo is null ? null : ForShell(parsed, undo));
                line.WriteNumber(Rewind.Keep, kept);
                line.WriteNumber("events", events);
            });
        }
        else
        {
            Output.Out.WriteLine(isDone ? $"ok, {Summary("", "d")}{rest}"
                : !differs ? $"ok, nothing {(kept == 0 ? "differs" : "to write")}{rest}"
                : $"{Summary("to ", "")}{rest}. Nothing was written; add --yes.");
        }

        return isDone || !differs ? ExitCode.Ok : ExitCode.Error;
    }
}
