using System.CommandLine;
using Quorleans.Clerk;
using Quorleans.Client.Backup;
using Quorleans.Client.States;
using Quorleans.Hosting;
using Quorleans.Providers.Repair;
using Quorleans.Providers.States;

namespace Quorleans.Client.Commands;

/// <summary><c>restore FILE --grain TYPE/KEY</c>: the part of the command that brings one grain back.</summary>
internal sealed class RestoreGrainOptions
{
    private readonly GrainOptions _grains = new();
    private readonly Option<string?> _grain = new("--grain")
    {
        Description = "Restore only this grain's states and reminders. Replacing different ones needs --overwrite.", HelpName = "TYPE/KEY",
    };

    /// <summary>Adds the options to the command.</summary>
    /// <param name="command">The command.</param>
    /// <param name="prefix">Its option that does not apply to a grain.</param>
    public void AddTo(Command command, Option prefix)
    {
        Option[] selecting = [_grains.Service, _grains.Prefix, _grains.KeyType];
        foreach (Option option in (Option[])[_grain, .. selecting]) command.Add(option);
        command.Validators.Add(result =>
        {
            if (result.GetResult(_grain) is not null && result.GetResult(prefix) is not null)
                result.AddError($"--grain takes no {prefix.Name}; --key-prefix names a provider's KeyPrefix.");
            if (result.GetResult(_grain) is null && Array.Find(selecting, option => result.GetResult(option) is not null) is { } alone)
                result.AddError($"{alone.Name} needs --grain.");
        });
    }

    /// <summary>Whether a command line names a grain.</summary>
    public bool IsGiven(ParseResult parsed) => parsed.GetValue(_grain) is not null;

    /// <summary>Restores the grain.</summary>
    /// <returns>The exit status.</returns>
    public Task<int> RestoreAsync(
        ClientContext context, ParseResult parsed, ICluster cluster, string path, bool overwrites, CancellationToken cancellationToken) =>
        GrainStoreCommand.ExplainAsync(async () =>
        {
            (GrainName typed, ScopeFilter filter) = (_grains.NameOf(parsed, parsed.GetValue(_grain)!), _grains.FilterOf(parsed));
            await cluster.RequireOperatorAsync(cancellationToken);
            await using Stream file = CommandFiles.OpenRead(context, path);
            string name = path == "-" ? "standard input" : path;
            GrainId[] candidates = [.. typed.Readings.Select(static one => one.Grain)];
            RangeReader saved = await BackupRewind.FindAsync(
                context, new BackupReader(file, name), file.CanSeek ? file.Length : 0, candidates, cancellationToken);
            List<GrainItem> items = await GrainSnapshot.ReadAsync(saved, filter, type: null, cancellationToken)
                .Select(static one => one.Item).ToListAsync(cancellationToken);
            GrainStore store = await GrainStore.OpenAsync(cluster, filter.ServiceId, cancellationToken);
            store.Names = await store.Names.WithAsync(saved, filter.ServiceId, cancellationToken);
            GrainId grain = await GrainKeys.PickAsync(typed, store.Names, ExistsAsync, writes: items.Count > 0, context.Output.Error);
            string shown = store.Names.Of(grain);
            items.RemoveAll(item => item.Grain != grain);
            if (items.Count == 0) throw GrainOptions.NotFound($"{name} has no state and no reminder of {shown}");

            // One grain may use providers with several prefixes, but each service has grains of its own.
            StateScope[] scopes = [.. items.Select(static item => item.Scope).DistinctBy(static scope => scope.ServiceId)];
            if (scopes.Length > 1)
            {
                throw ClientException.Usage($"{name} has {shown} under several services; add "
                    + string.Join(" or ", scopes.Select(static scope => $"--service {GrainText.Quote(scope.ServiceId)}")));
            }

            int changed = await WriteAsync(context.Output, cluster, store, saved, items, overwrites, cancellationToken);
            int states = items.Count(static item => item is StateItem);
            Report(context.Output, parsed.GetValue(context.Options.Json), shown, states, items.Count - states, changed);
            return ExitCode.Ok;

            // The user may mean a grain that is newer than the backup.
            async ValueTask<bool> ExistsAsync(GrainId one) => items.Exists(item => item.Grain == one)
                || await new GrainSelection([.. items.Select(static item => item.Scope).Distinct()], one.Type, one)
                    .ListAsync(store, cancellationToken).AnyAsync(cancellationToken);
        });

    // Returns the number of items that differed.
    private static async Task<int> WriteAsync(
        ClientOutput output, ICluster cluster, GrainStore store, RangeReader saved, List<GrainItem> items, bool overwrites,
        CancellationToken cancellationToken)
    {
        (GrainId grain, int changed) = (items[0].Grain, 0);
        BackupRewind rewind = new(store, items, overwrites);
        GrainSelection selection = new([.. items.Select(static item => item.Scope).Distinct()], grain.Type, grain);
        RangeReader noLaterChanges = RangeReaders.Of(Array.Empty<ScanItem>());
        rewind.Events = await selection.LoadEventsAsync(store, new SavedStore(saved, noLaterChanges), cancellationToken);
        await rewind.CheckAsync(cancellationToken);
        await foreach (string warning in DoubledValues.FindAsync(store, null, selection, cancellationToken))
            output.Error.WriteLine($"warning: {warning}");
        try
        {
            await rewind.RunAsync(writes: true, difference => changed += difference is null ? 0 : 1, cancellationToken);
            if (changed > 0) rewind.WarnOfEvents(output.Error);
            return changed;
        }
        finally
        {
            try
            {
                await rewind.FinishAsync(cluster, output);
            }
            catch (ClientException e)
            {
                // This command also serves nodes of releases that cannot deactivate grains.
                output.Error.WriteLine($"warning: {e.Message}");
            }
        }
    }

    private static void Report(ClientOutput output, bool json, string grain, int states, int reminders, int changed)
    {
        if (!json)
        {
            output.Out.WriteLine($"ok, {GrainText.Count(states, "state")} and {GrainText.Count(reminders, "reminder")} of "
                + $"{grain} restored; {changed} differed");
            return;
        }

        output.WriteJson(line =>
        {
            line.WriteNumber("states", states);
            line.WriteNumber("reminders", reminders);
            line.WriteNumber("written", changed);
        });
    }
}
