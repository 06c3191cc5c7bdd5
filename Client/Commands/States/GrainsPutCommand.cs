using System.CommandLine;
using Quorleans.Client.States;
using Quorleans.Providers.States;
using Quorleans.Providers.Storage;

namespace Quorleans.Client.Commands;

/// <summary><c>grains put TYPE KEY [STATE] JSON</c>: replaces a state.</summary>
internal sealed class GrainsPutCommand : GrainChangeCommand
{
    private const int Samples = 100;
    private readonly Argument<string?> _json = new("JSON")
    {
        Description = "The new state; - reads standard input.", Arity = ArgumentArity.ZeroOrOne,
    };

    private readonly Option<string?> _file = new("--file")
    {
        Description = "A file with the new state, in place of JSON.", HelpName = "FILE",
    };

    private readonly Option<bool> _binary = new("--binary") { Description = "Store the bytes as they are, for a binary serializer." };

    public GrainsPutCommand(ClientContext context)
        : base(context, "put", "Replace or create a grain's state.",
            "The command checks the JSON, but cannot know whether it fits the state's class: edit the output of `grains get`. "
            + ChangeHelp + KeyHelp,
            "grains get cart ann > cart.json", "grains put cart ann --file cart.json --etag 17",
            "grains put counter 7 '{\"Count\":0}' --force")
    {
        Add(_json);
        Add(_file);
        Add(_binary);
        Validators.Add(result =>
        {
            bool hasFile = result.GetResult(_file) is not null;
            if (!hasFile && result.GetResult(HasSlash(result) ? Key : State) is not { Tokens.Count: > 0 })
                result.AddError("put needs JSON or --file FILE.");
            if (hasFile && result.GetResult(_json) is { Tokens.Count: > 0 }) result.AddError("put takes JSON or --file, not both.");
        });
    }

    /// <inheritdoc/>
    protected override string? KeyOf(ParseResult parsed) =>
        parsed.GetValue(_file) is null && parsed.GetValue(State) is null ? null : base.KeyOf(parsed);

    /// <inheritdoc/>
    protected override async Task<int> ExecuteAsync(
        ParseResult parsed, ICluster cluster, GrainStore store, CancellationToken cancellationToken)
    {
        // KEY and STATE are optional, so the JSON may be in their place.
        (string? given, string? text, string? file) = (parsed.GetValue(State), parsed.GetValue(_json), parsed.GetValue(_file));
        if (file is null && text is null) (given, text) = (null, given ?? parsed.GetValue(Key));
        if (text == "-") file = "-";
        bool isBinary = parsed.GetValue(_binary);
        byte[] content = file is null
            ? ShellArguments.ToBytes(text!)
            : await CommandFiles.ReadAsync(Context, file, store.MaxStateBytes, cancellationToken);
        if (!isBinary) content = StateInput.Read(content, file switch { null => "the new state", "-" => "standard input", _ => file });

        await cluster.RequireOperatorAsync(cancellationToken);
        FoundGrain grain = await FindAsync(parsed, store, writes: true, cancellationToken);
        List<StateEntry> others = await store.Catalog.ListAsync(grain.Scope, grain.Id.Type, [], Samples, cancellationToken).Take(Samples)
            .ToListAsync(cancellationToken);
        string name = given is null && grain.States.Count == 0 ? UsualName(grain, others) : grain.NameOf(given);
        StateKey key = grain.KeyOf(name);
        (StateETag etag, byte[]? current, bool lacksParts) = await store.ReadToReplaceAsync(key, cancellationToken);
        bool exists = current is not null || lacksParts;
        CheckETag(parsed, grain.Describe(name), etag, exists);

        // Another grain's state of the same name shows the serializer of a new one.
        byte[]? model = current
            ?? others.Find(other => other.Name == name && other.Record is { Exists: true, IsInParts: false })?.Record.Content.ToArray();
        if (!isBinary && model is not null) StateInput.RequireSameKind(content, model);
        etag = await store.WriteAsync(key, etag, content, cancellationToken);
        return Report(parsed, grain.Describe(name), exists ? "replaced" : "created", etag);
    }

    private static string UsualName(FoundGrain grain, List<StateEntry> others)
    {
        string[] names = [.. others.Select(static other => other.Name).Distinct(StringComparer.Ordinal)];
        return names is [var only] ? only : throw ClientException.Usage(
            $"{grain.Name} has no state yet; name one, such as {string.Join(" or ", names.Take(5).Select(GrainText.Quote))}");
    }
}
