using System.CommandLine;
using System.Globalization;
using Quorleans.Clerk;

namespace Quorleans.Client.Commands;

/// <summary><c>del KEY</c>: removes a key, or all keys of a range.</summary>
internal sealed class DelCommand : ClusterCommand
{
    private static readonly TimeSpan CaptureTimeout = TimeSpan.FromSeconds(30);
    private readonly Argument<string?> _key = new("KEY") { Description = "The key; without it, the keys that the options name.", Arity = ArgumentArity.ZeroOrOne };
    private readonly Option<string?> _prefix = new("--prefix") { Description = "All keys with this prefix.", HelpName = "P" };
    private readonly Option<string?> _from = new("--from") { Description = "The first key, inclusive.", HelpName = "A" };
    private readonly Option<string?> _to = new("--to") { Description = "The end, exclusive.", HelpName = "B" };

    public DelCommand(ClientContext context)
        : base(context, "del", "Remove a key, or many.",
            "The exit status is 3 if the key does not exist. A range is removed a thousand keys at a time. Other clients are not delayed, and may see a part of the keys removed. Leave out --from or --to if the range has no such bound; an empty one is refused.",
            "del greeting", "del --prefix session/")
    {
        Add(_key);
        foreach (Option option in (Option[])[_prefix, _from, _to]) Add(option);
        OptionRules.RefuseEmpty(_prefix, _from, _to);
        Validators.Add(result =>
        {
            bool hasRange = (result.GetResult(_prefix) ?? result.GetResult(_from) ?? result.GetResult(_to)) is not null;
            if (hasRange == result.GetResult(_key) is { Tokens.Count: > 0 }) result.AddError("Name either a KEY or a range: --prefix, --from, --to.");
        });
    }

    /// <inheritdoc/>
    protected override string? OutcomeHint => KeyValueArguments.OutcomeHint;

    /// <inheritdoc/>
    protected override async Task<int> ExecuteAsync(ParseResult parsed, ICluster cluster, CancellationToken cancellationToken)
    {
        if (parsed.GetValue(_key) is not { } word) return await RemoveRangeAsync(parsed, cluster, cancellationToken);
        byte[] key = ShellArguments.ToBytes(word);
        bool deleted = await cluster.Clerk.DeleteAsync(key, cancellationToken);
        if (Json(parsed))
        {
            Output.WriteJson(line =>
            {
                line.WriteBytes("key", key);
                line.WriteBoolean("deleted", deleted);
            });
        }
        else if (deleted)
        {
            Output.Out.WriteLine("deleted");
        }
        else
        {
            Output.WriteError($"no key {TextEscaper.Quote(key)}");
        }

        return deleted ? ExitCode.Ok : ExitCode.NotMet;
    }

    private async Task<int> RemoveRangeAsync(ParseResult parsed, ICluster cluster, CancellationToken cancellationToken)
    {
        CaptureScan range = new() { Prefix = Bytes(parsed.GetValue(_prefix)), From = Bytes(parsed.GetValue(_from)), To = Bytes(parsed.GetValue(_to)), KeysOnly = true };
        long removed;
        int portions = 0;
        try
        {
            removed = await cluster.Clerk.DeleteAllAsync(ReportAsync(CaptureExtensions.ReadKeysAsync(range, ScanAsync)), cancellationToken);
        }
        catch (Exception e) when (e is ClerkException { Outcome: OperationOutcome.Unknown } or InvalidOperationException
            or OperationCanceledException || (portions > 1 && e is ClerkException or TimeoutException or ClientException))
        {
            string problem = e is OperationCanceledException ? "interrupted; some keys may have been removed" : e.Message.TrimEnd('.');
            bool isReserved = e is ClerkException { Error: ClerkError.KeyReserved };
            string advice = isReserved ? "Name a range without reserved keys" : "Repeat the command";
            throw new ClientException($"{problem}. {advice} to remove the rest", e);
        }

        if (Json(parsed)) Output.WriteJson(line => line.WriteNumber("deleted", removed));
        else Output.Out.WriteLine(string.Create(CultureInfo.InvariantCulture, $"ok, {removed} keys deleted"));
        return ExitCode.Ok;

        async IAsyncEnumerable<ScanItem> ScanAsync(CaptureScan rest)
        {
            portions++;
            await using IStoreReader store = await cluster.CaptureAsync(CaptureTimeout, cancellationToken);
            await foreach (ScanItem item in store.ScanAsync(rest, cancellationToken)) yield return item;
        }
    }

    // Passes the keys on and counts them. Up to a thousand of the counted keys may not be removed yet.
    private async IAsyncEnumerable<ScanItem> ReportAsync(IAsyncEnumerable<ScanItem> items)
    {
        using ProgressLine progress = new(Output, Context.Time, "deleted");
        long keys = 0;
        await foreach (ScanItem item in items)
        {
            yield return item;
            progress.Report(++keys);
        }
    }

    private static byte[] Bytes(string? text) => text is null ? [] : ShellArguments.ToBytes(text);
}
