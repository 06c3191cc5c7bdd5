using System.CommandLine;
using Quorleans.Client.States;
using Quorleans.Providers.Storage;

namespace Quorleans.Client.Commands;

/// <summary><c>grains delete TYPE KEY [STATE]</c>: clears a state.</summary>
internal sealed class GrainsDeleteCommand : GrainChangeCommand
{
    private readonly Option<bool> _purge = new("--purge")
    {
        Description = "Leave no record. MigrateFrom or an import may bring the state back.",
    };

    public GrainsDeleteCommand(ClientContext context)
        : base(context, "delete", "Clear a grain's state, as ClearStateAsync does.",
            "A small record stays, so that no import brings the state back. The grain's reminders stay, too. " + ChangeHelp + KeyHelp,
            "grains delete cart ann --etag 17", "grains delete account 42 profile --key-type integer --force") => Add(_purge);

    /// <inheritdoc/>
    protected override async Task<int> ExecuteAsync(
        ParseResult parsed, ICluster cluster, GrainStore store, CancellationToken cancellationToken)
    {
        await cluster.RequireOperatorAsync(cancellationToken);
        FoundGrain grain = await FindAsync(parsed, store, writes: true, cancellationToken);
        string name = grain.NameOf(parsed.GetValue(State));
        StateKey key = grain.KeyOf(name);
        (StateETag etag, byte[]? current, bool lacksParts) = await store.ReadToReplaceAsync(key, cancellationToken);
        bool exists = current is not null || lacksParts;
        bool purges = parsed.GetValue(_purge);
        if (etag.Text is null) throw grain.Missing(name);
        if (!exists && !purges)
            throw GrainOptions.NotFound($"{grain.Describe(name)} is cleared already; --purge removes its record");
        CheckETag(parsed, grain.Describe(name), etag, exists);
        if (!purges)
            return Report(parsed, grain.Describe(name), "cleared", await store.WriteAsync(key, etag, content: null, cancellationToken));
        await store.States.DeleteAsync(key, new object(), etag.Text, cancellationToken);
        return Report(parsed, grain.Describe(name), "deleted", default);
    }
}
