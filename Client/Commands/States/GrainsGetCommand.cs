using System.CommandLine;
using System.Text;
using Quorleans.Client.States;
using Quorleans.Providers.States;
using Quorleans.Providers.Storage;

namespace Quorleans.Client.Commands;

/// <summary><c>grains get TYPE KEY [STATE]</c>: prints the states of a grain.</summary>
internal sealed class GrainsGetCommand : OneGrainCommand
{
    private readonly Option<bool> _plain = new("--plain")
    {
        Description = "Leave out the serializer's ids and wrappers, and name enums unless --json is given; not for `grains put`.",
    };

    private readonly Option<string?> _output = new("--output")
    {
        Description = "Write exactly the stored bytes to this file, or with - to standard output.", HelpName = "FILE",
    };

    public GrainsGetCommand(ClientContext context)
        : base(context, "get", "Print a grain's states as JSON.",
            "The JSON goes to standard output, in the form that `grains put` takes; the state's name and ETag go to standard error. The "
            + "state of a binary serializer is shown in Base64. With --json each state is a line as in an export. The exit status is 3 if "
            + "the state is missing or cleared. " + KeyHelp,
            "grains get cart ann", "grains get cart ann > cart.json", "grains get account 42 profile --key-type integer --plain")
    {
        Add(_plain);
        Add(_output);
        Validators.Add(result =>
        {
            if (result.GetValue(_plain) && result.GetResult(_output) is not null)
                result.AddError("get takes --plain or --output, not both.");
        });
    }

    /// <inheritdoc/>
    protected override async Task<int> ExecuteAsync(
        ParseResult parsed, ICluster cluster, GrainStore store, CancellationToken cancellationToken)
    {
        FoundGrain grain = await FindAsync(parsed, store, writes: false, cancellationToken);
        (string? given, string? path) = (parsed.GetValue(State), parsed.GetValue(_output));
        string[] names = given is not null || path is not null
            ? [grain.NameOf(given)]
            : [.. grain.States.Select(static state => state.Name)];
        ClientException? missing = grain.Missing(given);
        foreach (string name in names)
        {
            (StateETag etag, byte[]? content) = await store.ReadAsync(grain.KeyOf(name), cancellationToken);
            if (content is null)
            {
                if (missing is not null && etag.Text is not null) missing = GrainOptions.NotFound($"{grain.Describe(name)} is cleared");
                continue;
            }

            missing = null;
            bool isJson = StateText.IsJson(content);
            if (isJson && parsed.GetValue(_plain))
                content = PlainState.Of(content, Json(parsed) ? default : store.Names.ShapeOf(grain.Scope, grain.Id.Type, name));
            if (Json(parsed) && path is null)
            {
                Output.WriteRaw(new GrainLines(Output.IsTerminal).Of(new StateItem(grain.Scope, grain.Id, name, content), etag.Text).Span);
                continue;
            }

            string form = isJson || path is not null ? "" : "; it is not JSON, and --output FILE saves its bytes";
            Output.Error.WriteLine($"{grain.Describe(name)}, ETag {etag.Text}{form}");
            if (path is null) Print(isJson ? content : Encoding.ASCII.GetBytes($"{{\"$base64\":\"{Convert.ToBase64String(content)}\"}}"));
            else if (path == "-" && Output.IsTerminal) Output.Out.WriteLine(TextEscaper.Escape(content, keepLines: true));
            else await CommandFiles.WriteAsync(Context, path, overwrite: true, to => to.WriteAsync(content, cancellationToken).AsTask());
        }

        return missing is null ? ExitCode.Ok : throw missing;
    }

    private void Print(byte[] json)
    {
        byte[] text = StateText.Indent(json);
        Output.WriteRaw(Output.IsTerminal ? TextEscaper.EscapeJson(text) : text);
        Output.WriteRaw("\n"u8);
    }
}
