using System.CommandLine;
using System.Globalization;
using Quorleans.Clerk;
using Quorleans.Hosting;
using Spectre.Console;

namespace Quorleans.Client.Commands;

/// <summary><c>get KEY</c>: reads a key.</summary>
internal sealed class GetCommand : ClusterCommand
{
    private readonly Argument<string> _key = KeyValueArguments.Key();
    private readonly Option<bool> _raw = new("--raw")
    {
        Description = "Print exactly the value's bytes, without a line end.",
    };

    private readonly Option<string?> _from = new("--from")
    {
        Description = "Read from this node's replica, or from any follower. The read is still linearizable.",
        HelpName = "NODE|follower",
    };

    private readonly Option<string?> _output = new("--output")
    {
        Description = "Write exactly the value's bytes to this file; an existing file is replaced.",
        HelpName = "FILE",
    };

    public GetCommand(ClientContext context)
        : base(context, "get",
            "Read a key (linearizable).",
            "On a terminal, control characters are escaped, and the version and time to live follow. Otherwise the command prints the "
            + "value's bytes and a line end. With --json, ttlMs is the remaining time of an expiring key. "
            + "The exit status is 3 if the key does not exist.",
            "get greeting", "get greeting --json", "get greeting --from follower", "get picture --output picture.png")
    {
        Add(_key);
        Add(_raw);
        Add(_from);
        Add(_output);
    }

    /// <inheritdoc/>
    protected override async Task<int> ExecuteAsync(ParseResult parsed, ICluster cluster, CancellationToken cancellationToken)
    {
        byte[] key = ShellArguments.ToBytes(parsed.GetRequiredValue(_key));
        GetResult result = parsed.GetValue(_from) is { } node
            ? await cluster.GetFromAsync(node, key, cancellationToken)
            : await cluster.Clerk.GetAsync(key, cancellationToken);
        if (result.Found && parsed.GetValue(_output) is { } path)
        {
            await CommandFiles.WriteAsync(
                Context, path, overwrite: true, target => target.WriteAsync(result.Value, cancellationToken).AsTask());
            return ExitCode.Ok;
        }

        TimeSpan? left = result.Found && (Json(parsed) || (Output.IsTerminal && !parsed.GetValue(_raw)))
            ? await cluster.GetTimeToLiveAsync(new ScanItem(key, result.Value, result.Version), cancellationToken)
            : null;
        if (Json(parsed)) WriteJson(key, result, left);
        else if (!result.Found) Output.WriteError($"no key {TextEscaper.Quote(key)}");
        else WriteText(result, left, parsed.GetValue(_raw));
        return result.Found ? ExitCode.Ok : ExitCode.NotMet;
    }

    private void WriteText(GetResult result, TimeSpan? left, bool raw)
    {
        if (!raw && Output.IsTerminal)
        {
            Output.Out.WriteLine(TextEscaper.Escape(result.Value.Span, keepLines: true));
            string end = left is null ? "" : $", expires in {KeyLifetimes.Format(left.Value)}";
            Output.Ansi.MarkupLineInterpolated(CultureInfo.InvariantCulture, $"[dim]version {result.Version}{end}[/]");
            return;
        }

        Output.WriteRaw(result.Value.Span);
        if (!raw) Output.WriteRaw("\n"u8);
    }

    private void WriteJson(byte[] key, GetResult result, TimeSpan? left) => Output.WriteJson(line =>
    {
        line.WriteBytes("key", key);
        line.WriteBoolean("found", result.Found);
        if (result.Found) line.WriteBytes("value", result.Value.Span);
        else line.WriteNull("value");
        line.WriteNumber("version", result.Version);
        if (left is not null) line.WriteNumber("ttlMs", (long)left.Value.TotalMilliseconds);
    });
}
