using System.CommandLine;
using System.Globalization;
using Quorleans.Clerk;

namespace Quorleans.Client.Commands;

/// <summary><c>scan</c>: reads keys in byte order.</summary>
internal sealed class ScanCommand : ClusterCommand
{
    private const int DefaultLimit = 1000;
    private const int PageLimit = 1000;

    private readonly Option<string?> _prefix = new("--prefix") { Description = "Only keys with this prefix.", HelpName = "P" };
    private readonly Option<string?> _from = new("--from") { Description = "The first key, inclusive.", HelpName = "A" };
    private readonly Option<string?> _to = new("--to") { Description = "The end, exclusive.", HelpName = "B" };
    private readonly Option<string?> _continue = new("--continue")
    {
        Description = "Continue an earlier scan of the same range.",
        HelpName = "TOKEN",
    };

    private readonly Option<int> _limit = new("--limit")
    {
        Description = "The maximum number of keys; 0 for all.",
        HelpName = "N",
        DefaultValueFactory = _ => DefaultLimit,
    };

    private readonly Option<bool> _snapshot = new("--snapshot") { Description = "Read all keys from one consistent snapshot." };
    private readonly Option<bool> _reverse = new("--reverse") { Description = "The last key first; implies --snapshot." };
    private readonly Option<bool> _keys = new("--keys") { Description = "Print no values; implies --snapshot." };
    private readonly Option<bool> _count = new("--count") { Description = "Print only the number of keys; implies --snapshot." };

    public ScanCommand(ClientContext context)
        : base(context, "scan",
            "Read keys in byte order.",
            "Prints one line for each key: the key, a tab and the value, with control characters escaped. Each page is "
            + "linearizable within a shard. With --snapshot all keys come from one consistent snapshot. If there are more keys, the last line has the token for --continue.",
            "scan --prefix user/ --limit 20", "scan --from a --to c --json", "scan --prefix user/ --count")
    {
        Add(_prefix);
        Add(_from);
        Add(_to);
        Add(_limit);
        Add(_continue);
        _limit.InRange(0, int.MaxValue);
        OptionRules.RefuseEmpty(_prefix, _from, _to);
        foreach (Option option in (Option[])[_snapshot, _reverse, _keys, _count]) Add(option);
        Validators.Add(result =>
        {
            if (result.GetResult(_continue) is not null && (result.GetValue(_snapshot) || result.GetValue(_reverse) || result.GetValue(_keys) || result.GetValue(_count)))
                result.AddError("A snapshot cannot be continued. Read it at once, with a higher --limit.");
        });
    }

    /// <inheritdoc/>
    protected override async Task<int> ExecuteAsync(ParseResult parsed, ICluster cluster, CancellationToken cancellationToken)
    {
        int limit = parsed.GetRequiredValue(_limit);
        long left = limit == 0 ? long.MaxValue : limit;
        if (parsed.GetValue(_snapshot) || parsed.GetValue(_reverse) || parsed.GetValue(_keys) || parsed.GetValue(_count)) return await ReadSnapshotAsync(parsed, cluster, left, cancellationToken);
        string? token = parsed.GetValue(_continue);
        do
        {
            ScanPage page = await cluster.Clerk.ScanAsync(
                new ScanRequest
                {
                    Prefix = Bytes(parsed, _prefix),
                    From = Bytes(parsed, _from),
                    To = Bytes(parsed, _to),
                    Limit = (int)Math.Min(left, PageLimit),
                    Continuation = token,
                },
                cancellationToken);
            foreach (ScanItem item in page.Items) Output.WriteItem(item, Json(parsed));
            left -= page.Items.Count;
            token = page.Continuation;
        }
        while (token is not null && left > 0);

        if (token is not null) WriteMore(token, parsed);
        return ExitCode.Ok;
    }

    private async Task<int> ReadSnapshotAsync(ParseResult parsed, ICluster cluster, long left, CancellationToken cancellationToken)
    {
        bool json = Json(parsed), keysOnly = parsed.GetValue(_keys);
        CaptureScan scan = new() { Prefix = Bytes(parsed, _prefix), From = Bytes(parsed, _from), To = Bytes(parsed, _to), IsReverse = parsed.GetValue(_reverse), KeysOnly = keysOnly };
        await using IStoreReader store = await cluster.CaptureAsync(TimeSpan.FromSeconds(30), cancellationToken);
        if (parsed.GetValue(_count))
        {
            long count = await store.CountAsync(scan, cancellationToken);
            if (json) Output.WriteJson(line => line.WriteNumber("count", count));
            else Output.Out.WriteLine(count.ToString(CultureInfo.InvariantCulture));
            return ExitCode.Ok;
        }

        await foreach (ScanItem item in store.ScanAsync(scan, cancellationToken))
        {
            if (left-- == 0)
            {
                Output.Error.WriteLine("there are more keys: raise --limit");
                break;
            }

            if (!keysOnly) Output.WriteItem(item, json);
            else if (!json) Output.Out.WriteLine(TextEscaper.Escape(item.Key.Span));
            else Output.WriteJson(line => line.WriteBytes("key", item.Key.Span));
        }

        return ExitCode.Ok;
    }

    private static byte[] Bytes(ParseResult parsed, Option<string?> option) =>
        parsed.GetValue(option) is { } text ? ShellArguments.ToBytes(text) : [];

    private void WriteMore(string token, ParseResult parsed)
    {
        if (!Json(parsed))
        {
            // Not on standard output: a pipe there gets keys only.
            Output.Error.WriteLine($"there are more keys: --continue {token}");
            return;
        }

        Output.WriteJson(line => line.WriteString("continuation", token));

        // A user who redirects the output does not see that line, and may not know of the default limit.
        bool expectsPages = parsed.GetResult(_limit) is { Implicit: false } || parsed.GetValue(_continue) is not null;
        if (!expectsPages) Output.WriteWarning($"the scan stopped after {DefaultLimit} keys; --limit 0 reads all.");
    }
}
