using System.CommandLine;
using System.Globalization;
using Quorleans.Client.States;
using Quorleans.Hosting;
using Quorleans.Providers.States;

namespace Quorleans.Client.Commands;

/// <summary><c>reminders …</c>: the stored reminders of an application's grains.</summary>
internal sealed class RemindersCommand : Command
{
    public RemindersCommand(ClientContext context)
        : base("reminders", "List and delete the reminders of grains.")
    {
        Add(new RemindersListCommand(context));
        Add(new RemindersDeleteCommand(context));
    }
}

/// <summary><c>reminders list [TYPE [KEY]]</c>.</summary>
internal sealed class RemindersListCommand : GrainStoreCommand
{
    private readonly Argument<string?> _type = new("TYPE") { Description = "Only grains of this type.", Arity = ArgumentArity.ZeroOrOne };
    private readonly Argument<string?> _key = new("KEY") { Description = "Only the grain with this key.", Arity = ArgumentArity.ZeroOrOne };
    private readonly Option<int> _limit = new("--limit")
    {
        Description = "The maximum number of reminders; 0 for all.", HelpName = "N", DefaultValueFactory = _ => 1000,
    };

    public RemindersListCommand(ClientContext context)
        : base(context, "list", "List reminders, with their periods and next times.",
            "Prints one line for each reminder: its service, its grain, its name, its period, and the next time at which it is due, in "
            + "UTC. In a pipe, tabs separate them. With --json the lines are as in `grains export`.",
            "reminders list", "reminders list cart ann", "reminders list --limit 0 --json")
    {
        Add(_type);
        Add(_key);
        Add(_limit);
        Add(Grains.KeyType);
        _limit.InRange(0, int.MaxValue);
    }

    /// <inheritdoc/>
    protected override async Task<int> ExecuteAsync(
        ParseResult parsed, ICluster cluster, GrainStore store, CancellationToken cancellationToken)
    {
        (string? first, string? key, ScopeFilter filter) = (parsed.GetValue(_type), parsed.GetValue(_key), Grains.FilterOf(parsed));
        (GrainType? type, GrainId? grain) = (first is null ? null : GrainOptions.TypeOf(first), null);
        ReminderCatalog catalog = new(RangeReaders.Of(store.Clerk));
        if (first is not null && (key is not null || first.IndexOf('/', StringComparison.Ordinal) > 0))
        {
            GrainId named = await GrainKeys.PickAsync(
                Grains.NameOf(parsed, first, key), store.Names, ExistsAsync, writes: false, Output.Error);
            // One word with a slash may also be a type.
            if (key is not null || await ExistsAsync(named)) (type, grain) = (named.Type, named);
        }

        IAsyncEnumerable<ReminderItem> reminders = catalog.ListAsync(filter, grain, cancellationToken)
            .Select(static found => new ReminderItem(found.Scope, found.Entry));
        int limit = parsed.GetRequiredValue(_limit);
        long count = await WriteAsync(parsed, store.Names, reminders, type, limit);
        if (limit > 0 && count > limit) Output.Error.WriteLine("there are more reminders: raise --limit, or name a grain type");
        if (count > 0) return ExitCode.Ok;
        if (type is { } unknown)
            throw GrainOptions.NotFound(
                $"{(grain is { } missing ? store.Names.Of(missing) : TextEscaper.Quote(unknown.AsSpan()))} has no reminders");
        if (!Json(parsed)) Output.Error.WriteLine("no reminders are stored");
        return ExitCode.Ok;

        ValueTask<bool> ExistsAsync(GrainId one) => catalog.ListAsync(filter, one, cancellationToken).AnyAsync(cancellationToken);
    }

    // Returns the number of reminders that were found, which is one more than the limit if there are more.
    private async Task<long> WriteAsync(
        ParseResult parsed, GrainNames names, IAsyncEnumerable<ReminderItem> reminders, GrainType? type, int limit)
    {
        using ProgressLine? progress = ProgressOfList("reminders");
        using ColumnLines table = new(Output, "SERVICE", "GRAIN", "NAME", "PERIOD", "NEXT");
        GrainLines lines = new(Output.IsTerminal);
        (DateTime now, bool json, string? keyType) = (Context.Time.GetUtcNow().UtcDateTime, Json(parsed), parsed.GetValue(Grains.KeyType));
        long count = 0;
        await foreach (ReminderItem item in reminders)
        {
            progress?.Report(count);
            if (type is not null && item.Grain.Type != type) continue;
            if (++count > limit && limit > 0) break;
            if (json)
            {
                Output.WriteRaw(lines.Of(item).Span);
                continue;
            }

            string service = item.Scope.KeyPrefix.Length == 0 ? item.Scope.ServiceId : $"{item.Scope.ServiceId} ({item.Scope.KeyPrefix})";
            table.Add(
                GrainText.Escape(service), $"{GrainNames.Of(item.Grain.Type)}/{GrainKeys.Show(item.Grain, names, keyType)}",
                GrainText.Escape(item.Name), item.Entry.Period.ToString("c", CultureInfo.InvariantCulture), NextOf(item.Entry, now));
        }

        return count;
    }

    private static string NextOf(ReminderEntry reminder, DateTime now) =>
        ReminderCatalog.NextOf(reminder, now) is { } next ? next.ToString("s", CultureInfo.InvariantCulture) + "Z" : "never";
}
