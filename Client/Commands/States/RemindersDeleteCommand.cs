using System.CommandLine;
using Quorleans.Client.States;
using Quorleans.Providers.States;

namespace Quorleans.Client.Commands;

/// <summary><c>reminders delete TYPE KEY NAME</c>.</summary>
internal sealed class RemindersDeleteCommand : GrainStoreCommand
{
    private readonly Argument<string> _type = new("TYPE") { Description = "The grain type, as `reminders list` shows it." };
    private readonly Argument<string> _key = new("KEY") { Description = "The grain's key." };
    private readonly Argument<string> _name = new("NAME") { Description = "The reminder's name." };

    public RemindersDeleteCommand(ClientContext context)
        : base(context, "delete", "Delete a reminder, such as one of a grain class that no longer exists.",
            "A running silo stops the reminder when it next reads the table, by default within 5 minutes. The grain may register it "
            + "again. The command needs the role operate. The exit status is 3 if there is no such reminder.",
            "reminders delete cart ann expire", "reminders delete account 42 invoice --key-type integer")
    {
        Add(_type);
        Add(_key);
        Add(_name);
        Add(Grains.KeyType);
    }

    /// <inheritdoc/>
    protected override string? OutcomeHint => "`reminders list` shows the reminders";

    /// <inheritdoc/>
    protected override async Task<int> ExecuteAsync(
        ParseResult parsed, ICluster cluster, GrainStore store, CancellationToken cancellationToken)
    {
        await cluster.RequireOperatorAsync(cancellationToken);
        string key = parsed.GetRequiredValue(_key), name = parsed.GetRequiredValue(_name);
        GrainId[] candidates = GrainKeys.Of(GrainOptions.TypeOf(parsed.GetRequiredValue(_type)), key, parsed.GetValue(Grains.KeyType));
        ReminderCatalog catalog = new(RangeReaders.Of(store.Clerk));
        List<(StateScope Scope, ReminderEntry Entry)> found = await candidates.ToAsyncEnumerable()
            .SelectMany(one => catalog.ListAsync(Grains.FilterOf(parsed), one, cancellationToken))
            .Where(one => one.Entry.ReminderName == name).ToListAsync(cancellationToken);
        string reminder = $"reminder {GrainText.Quote(name)}";
        if (found.Count == 0) throw GrainOptions.NotFound($"{GrainText.Of(candidates[0])} has no {reminder}; see: reminders list");
        GrainId grain = GrainKeys.Pick(key, candidates, [.. found.Select(static one => one.Entry.GrainId).Distinct()], writes: true);
        StateScope[] scopes = [.. found.Where(one => one.Entry.GrainId == grain).Select(static one => one.Scope)];
        if (scopes is not [var scope]) throw GrainOptions.Several($"the {reminder} is stored", scopes);
        await store.Clerk.DeleteAsync(scope.Reminders().Of(grain, name), cancellationToken);
        if (Json(parsed)) Output.WriteJson(static line => line.WriteBoolean("deleted", true));
        else Output.Out.WriteLine($"ok, {reminder} of {GrainText.Of(grain)} deleted");
        return ExitCode.Ok;
    }
}
