using System.CommandLine;
using System.Globalization;
using Quorleans.Archive;
using Quorleans.Clerk;
using Quorleans.Client.States;
using Quorleans.Providers.States;

namespace Quorleans.Client.Commands;

/// <summary>The part of <c>archive restore</c> that writes into the running cluster.</summary>
internal sealed class PartialRestore
{
    private const int ShownDifferences = 20, DeactivatedAtOnce = 200;
    private static readonly TimeSpan DeactivationTimeout = TimeSpan.FromSeconds(40);
    private readonly ClientContext _context;
    private readonly GrainOptions _grains = new();
    private readonly Option<string?> _grain = new("--grain")
        { Description = "Restore this grain's states and reminders.", HelpName = "TYPE/KEY" };
    private readonly Option<string?> _type = new("--type") { Description = "Restore those of all grains of this type.", HelpName = "TYPE" };
    private readonly Option<string?> _prefix = new("--prefix") { Description = "Restore the keys with this prefix.", HelpName = "P" };
    private readonly Option<bool> _yes = new("--yes")
        { Description = "Write. Without this option the command only shows the differences." };

    public PartialRestore(Command command, ClientContext context)
    {
        (_context, Choices, Options) = (context, [_grain, _type, _prefix], [_yes, _grains.Service, _grains.Prefix, _grains.KeyType]);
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

        RestorePoint point = await ArchiveRestoreCommand.FindAsync(Output, reader, timeMs, cancellationToken);
        Rewind rewind = await SelectAsync(parsed, point, store, cluster.Clerk, cancellationToken);
        bool isJson = parsed.GetValue(_context.Options.Json), writes = parsed.GetValue(_yes);

        // The first pass also shows that the archive has everything, before the first write.
        Dictionary<string, long> counts = await CountAsync(rewind, writes: false, shows: !isJson, cancellationToken);
        if (counts.Count == 0 && rewind.Saved == 0)
            throw GrainOptions.NotFound("neither the restore point nor the store has anything that matches; see: grains types");

        // An earlier command may have ended between its writes and the deactivation.
        if (counts.Count == 0 && writes && rewind is GrainRewind { Grain: { } only }) await DeactivateAsync(cluster, [only]);
        if (counts.Count == 0 || !writes) return Report(counts, isJson, null, isDone: false);

        string? undo = await archive.AwaitPointAsync(store.Clerk, cancellationToken) is { } undoMs
            ? $"archive restore --at {TimeRange.FormatExactly(undoMs)}{Repeat(parsed)}{source.Repeat(parsed)} --yes"
            : null;
        Output.Error.WriteLine(undo is null
            ? "warning: this archive gets no new restore point from the cluster, so it cannot undo the restore"
            : $"To undo it: {undo}");
        try
        {
            counts = await CountAsync(rewind, writes: true, shows: false, cancellationToken);
        }
        finally
        {
            // After an interruption, a repetition finds these states equal, and would leave their grains alone.
            if (rewind is GrainRewind grains) await DeactivateAsync(cluster, [.. grains.Written]);
        }

        if (rewind is GrainRewind { HasWrittenReminders: true })
            Output.Error.WriteLine("note: running silos start restored reminders, and stop removed ones, within five minutes");
        return Report(counts, isJson, undo, isDone: true);
    }

    private string Repeat(ParseResult parsed) => string.Concat(
        from option in (Option<string?>[])[_grain, _type, _prefix, _grains.Service, _grains.Prefix, _grains.KeyType]
        where parsed.GetValue(option) is not null
        select $" {GrainText.Option(option.Name, parsed.GetValue(option)!)}");

    private async Task<Rewind> SelectAsync(
        ParseResult parsed, RestorePoint point, GrainStore store, IClerk clerk, CancellationToken cancellationToken)
    {
        if (parsed.GetValue(_prefix) is { } text)
        {
            byte[] prefix = ShellArguments.ToBytes(text);
            return SystemKeys.Contains(prefix)
                ? throw ClientException.Usage($"keys with the prefix {TextEscaper.Quote(prefix)} are reserved; use --grain or --type")
                : new PrefixRewind(point, clerk, prefix);
        }

        StateScope[] scopes = await _grains.FindArchivedScopesAsync(parsed, store, point, cancellationToken);
        GrainRestore restore = new(_context, store);
        if (parsed.GetValue(_grain) is not { } named)
            return new GrainRewind(point, store, restore, scopes, GrainOptions.TypeOf(parsed.GetValue(_type)!), null);

        (GrainType type, string key) = GrainRestore.Parse(named);
        GrainId[] candidates = GrainKeys.Of(type, key, parsed.GetValue(_grains.KeyType));
        List<GrainId> known = [];
        foreach (GrainId candidate in candidates.Where(_ => candidates.Length > 1))
        {
            if (await Of(candidate).ReadSavedAsync(cancellationToken).AnyAsync(cancellationToken) || await scopes.ToAsyncEnumerable()
                .SelectMany(scope => store.Catalog.ListAsync(scope, candidate, cancellationToken)).AnyAsync(cancellationToken))
                known.Add(candidate);
        }

        return Of(GrainKeys.Pick(key, candidates, known, writes: true));

        GrainRewind Of(GrainId grain) => new(point, store, restore, scopes, type, grain);
    }

    private async Task<Dictionary<string, long>> CountAsync(Rewind rewind, bool writes, bool shows, CancellationToken cancellationToken)
    {
        (Dictionary<string, long> counts, List<string> lines, long items) = ([], [], 0);
        using (ProgressLine progress = new(Output, _context.Time, writes ? "restored" : "compared", "items"))
        {
            await rewind.RunAsync(
                writes,
                difference =>
                {
                    progress.Report(++items);
                    if (difference is null) return;
                    counts[difference.Effect] = counts.GetValueOrDefault(difference.Effect) + 1;
                    if (shows && lines.Count < ShownDifferences) lines.Add($"{difference.Effect,-8} {difference.Subject}");
                },
                cancellationToken);
        }

        foreach (string line in lines) Output.Out.WriteLine(line);
        if (shows && counts.Values.Sum() - lines.Count is > 0 and long more) Output.Out.WriteLine($"and {GrainText.Count(more, "other")}");
        return counts;
    }

    private async Task DeactivateAsync(ICluster cluster, GrainId[] grains)
    {
        const string stale = "An active grain keeps its old state until its next write fails; restart the application's silos.";
        try
        {
            foreach (GrainId[] some in grains.Chunk(DeactivatedAtOnce))
            {
                string node = (await cluster.SurveyAsync(CancellationToken.None))
                    .Nodes.FirstOrDefault(static node => node.Details is not null)?.Name
                    ?? throw new ClientException("no node answers");
                OperatorReply reply = await cluster.OperateAsync(
                    node, grain => grain.Deactivate(some), DeactivationTimeout, CancellationToken.None);
                if (reply.Error is { } error) throw new ClientException(error);
                if (long.Parse(reply.Json, CultureInfo.InvariantCulture) >= 0) continue;
                Output.Error.WriteLine($"warning: this cluster does not run the grains. {stale}");
                return;
            }
        }
        catch (ClientException e)
        {
            throw new ClientException(
                $"states were restored, but their grains could not be deactivated: {e.Message.TrimEnd('.')}. {stale}", e);
        }
    }

    private int Report(Dictionary<string, long> counts, bool isJson, string? undo, bool isDone)
    {
        string[] effects = [Rewind.Replace, Rewind.Create, Rewind.Remove];
        string Summary(string before, string after) => string.Join(
            ", ", effects.Select(effect => FormattableString.Invariant($"{counts.GetValueOrDefault(effect)} {before}{effect}{after}")));
        if (isJson)
        {
            Output.WriteJson(line =>
            {
                foreach (string effect in effects) line.WriteNumber(effect, counts.GetValueOrDefault(effect));
                line.WriteBoolean("written", isDone);
                line.WriteString("undo", undo);
            });
        }
        else
        {
            Output.Out.WriteLine(isDone ? $"ok, {Summary("", "d")}"
                : counts.Count == 0 ? "ok, nothing differs"
                : $"{Summary("to ", "")}. Nothing was written; add --yes.");
        }

        return isDone || counts.Count == 0 ? ExitCode.Ok : ExitCode.Error;
    }
}
