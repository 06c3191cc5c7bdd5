using System.CommandLine;
using System.Globalization;
using Quorleans.Client.States;
using Quorleans.Hosting;
using Quorleans.Providers.States;

namespace Quorleans.Client.Commands;

/// <summary><c>grains list TYPE</c>: lists the states of a grain type.</summary>
internal sealed class GrainsListCommand : GrainStoreCommand
{
    private readonly Argument<string> _type = GrainOptions.Type();
    private readonly Option<string?> _state = new("--state") { Description = "Only states of this name.", HelpName = "NAME" };
    private readonly Option<bool> _cleared = new("--cleared") { Description = "Also list cleared states." };
    private readonly Option<string?> _continue = new("--continue") { Description = "Continue an earlier list.", HelpName = "TOKEN" };
    private readonly Option<int> _limit = new("--limit")
    {
        Description = "The maximum number of states; 0 for all.", HelpName = "N", DefaultValueFactory = _ => 1000,
    };

    public GrainsListCommand(ClientContext context)
        : base(context, "list", "List the grains of a type that have stored states.",
            "Prints one line for each state: the grain's key, the state's name and its bytes; in a pipe also its ETag, with tabs between. "
            + "Control characters are escaped. With --key-type text and --json, keys are as stored: integers in hexadecimal. If "
            + "there are more states, the last line has the token for --continue.",
            "grains list cart", "grains list account --key-type integer --limit 0", "grains list cart --json")
    {
        Add(_type);
        foreach (Option option in (Option[])[_state, _cleared, _limit, _continue, Grains.KeyType]) Add(option);
        _limit.InRange(0, int.MaxValue);
    }

    /// <inheritdoc/>
    protected override async Task<int> ExecuteAsync(
        ParseResult parsed, ICluster cluster, GrainStore store, CancellationToken cancellationToken)
    {
        GrainType type = GrainOptions.TypeOf(parsed.GetRequiredValue(_type));
        StateScope scope = await Grains.FindScopeAsync(parsed, store.Catalog, type, cancellationToken);
        byte[] from = StateCatalog.ReadToken(scope, type, parsed.GetValue(_continue))
            ?? throw ClientException.Usage("--continue has no token of this list; copy it from the last line of the previous one");
        (string? name, bool showsCleared) = (parsed.GetValue(_state), parsed.GetValue(_cleared));
        IAsyncEnumerable<StateEntry> entries = store.Catalog.ListAsync(scope, type, from, RangeReaders.All, cancellationToken)
            .Where(entry => (entry.Record.Exists || showsCleared) && (name ?? entry.Name) == entry.Name);
        if (await WriteAsync(parsed, store.Names.In(scope), entries) is not { } token) return ExitCode.Ok;
        if (Json(parsed)) Output.WriteJson(line => line.WriteString("continuation", token));
        else Output.Error.WriteLine($"there are more states: --continue {token}");
        return ExitCode.Ok;
    }

    // Returns the token of the first state beyond the limit.
    private async Task<string?> WriteAsync(ParseResult parsed, GrainNames names, IAsyncEnumerable<StateEntry> entries)
    {
        (int limit, string? keyType, bool json) = (parsed.GetRequiredValue(_limit), parsed.GetValue(Grains.KeyType), Json(parsed));
        using ProgressLine? progress = ProgressOfList("states");
        // A Guid and the ETag of an indexed state do not fit into 80 columns.
        using ColumnLines table = new(Output, "KEY", "STATE", "BYTES");
        GrainLines lines = new(Output.IsTerminal);
        long count = 0;
        await foreach (StateEntry entry in entries)
        {
            if (limit > 0 && count == limit) return StateCatalog.TokenOf(entry);
            progress?.Report(count + 1);
            count++;
            string bytes = entry.Record.Exists ? entry.Bytes.ToString(CultureInfo.InvariantCulture) : "cleared";
            if (json) Output.WriteRaw(lines.Of(entry).Span);
            else if (Output.IsTerminal) table.Add(GrainKeys.Show(entry.Grain, names, keyType), GrainText.Escape(entry.Name), bytes);
            else table.Add(GrainKeys.Show(entry.Grain, names, keyType), GrainText.Escape(entry.Name), bytes, entry.ETag.Text!);
        }

        if (count == 0 && !json) Output.Error.WriteLine("no state fits; --cleared also lists cleared ones");
        return null;
    }
}
