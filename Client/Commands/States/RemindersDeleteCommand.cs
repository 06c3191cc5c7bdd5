using System.CommandLine;
using Quorleans.Client.States;
using Quorleans.Hosting;
using Quorleans.Providers.States;

namespace Quorleans.Client.Commands;

/// <summary><c>reminders delete TYPE KEY NAME</c>.</summary>
internal sealed class RemindersDeleteCommand : GrainStoreCommand
{
    private readonly Argument<string> _type = new("TYPE") { Description = "The grain type, as `reminders list` shows it." };
    private readonly Argument<string> _key = new("KEY") { Description = "The grain's key." };
    private readonly Argument<string?> _name = new("NAME") { Description = "The reminder's name.", Arity = ArgumentArity.ZeroOrOne };

    public RemindersDeleteCommand(ClientContext context)
        : base(context, "delete", "Delete a reminder, such as one of a grain class that no longer exists.",
            "A running silo stops the reminder when it next reads the table, by default within 5 minutes. The grain may register it "
            + "again. The command needs the role operate. The exit status is 3 if there is no such reminder.",
            "reminders delete cart/ann expire", "reminders delete account 42 invoice --key-type integer")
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
        (string first, string second) = (parsed.GetRequiredValue(_type), parsed.GetRequiredValue(_key));
        (string? key, string name) = parsed.GetValue(_name) is { } third ? (second, third) : (null, second);
        if (key is null && !first.Contains('/', StringComparison.Ordinal))
            throw ClientException.Usage("delete needs TYPE KEY NAME, or TYPE/KEY NAME");
        GrainName typed = Grains.NameOf(parsed, first, key);
        ReminderCatalog catalog = new(RangeReaders.Of(store.Clerk));
        ILookup<GrainId, StateScope> found = await typed.Readings.ToAsyncEnumerable()
            .SelectMany(one => catalog.ListAsync(Grains.FilterOf(parsed), one.Grain, cancellationToken))
            .Where(one => one.Entry.ReminderName == name)
            .ToLookupAsync(static one => one.Entry.GrainId, static one => one.Scope, null, cancellationToken);
        GrainId grain = await GrainKeys.PickAsync(
            typed, store.Names, one => new(found.Contains(one)), writes: found.Count > 0, Output.Error);
        (StateScope[] scopes, string reminder) = ([.. found[grain]], $"reminder {GrainText.Quote(name)}");
        if (scopes is []) throw GrainOptions.NotFound($"{store.Names.Of(grain)} has no {reminder}; see: reminders list");
        if (scopes is not [var scope]) throw GrainOptions.Several($"the {reminder} is stored", scopes);
        await store.Clerk.DeleteAsync(scope.Reminders().Of(grain, name), cancellationToken);
        if (Json(parsed)) Output.WriteJson(static line => line.WriteBoolean("deleted", true));
        else Output.Out.WriteLine($"ok, {reminder} of {store.Names.Of(grain)} deleted");
        return ExitCode.Ok;
    }
}
