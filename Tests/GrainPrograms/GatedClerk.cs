using System.Text;
using System.Text.RegularExpressions;
using Quorleans.Clerk;
using Quorleans.KeyValue;

namespace Quorleans.GrainPrograms;

/// <summary>The real store. A program decides the fate of its own grain's requests, and its model learns of each commit.</summary>
internal sealed partial class GatedClerk(IClerk inner) : IClerk
{
    public ShardFunction Shards => inner.Shards;

    public Task<GetResult> GetAsync(ReadOnlyMemory<byte> key, CancellationToken cancellationToken = default) =>
        GateAsync(key, "get", () => inner.GetAsync(key, cancellationToken));

    public Task<ScanPage> ScanAsync(ScanRequest request, CancellationToken cancellationToken = default) =>
        inner.ScanAsync(request, cancellationToken);

    public Task<long> PutAsync(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value, CancellationToken cancellationToken = default) =>
        GateAsync(key, "put", () => inner.PutAsync(key, value, cancellationToken));

    public Task<long> AppendAsync(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value, CancellationToken cancellationToken = default) =>
        GateAsync(key, "append", () => inner.AppendAsync(key, value, cancellationToken));

    public Task<bool> DeleteAsync(ReadOnlyMemory<byte> key, CancellationToken cancellationToken = default) =>
        inner.DeleteAsync(key, cancellationToken);

    public Task<CompareAndSetResult> CompareAndSetAsync(
        ReadOnlyMemory<byte> key, long expectedVersion, ReadOnlyMemory<byte> value, CancellationToken cancellationToken = default) =>
        GateAsync(key, "cas", async () =>
        {
            CompareAndSetResult result = await inner.CompareAndSetAsync(key, expectedVersion, value, cancellationToken);
            if (result.Succeeded) await ReportAsync(key, value);
            return result;
        });

    public async Task<TxnStepResult> ExecuteAsync(TransactionStep operation, CancellationToken cancellationToken = default)
    {
        if (operation.Kind != OperationKind.CompareAndPatch) return (await TransactAsync(Txn.Of(operation), cancellationToken)).Steps[0];
        return await GateAsync(operation.Key, "patch", async () =>
        {
            TxnStepResult result = await inner.ExecuteAsync(operation, cancellationToken);
            if (result.Found) await ReportAsync(operation);
            return result;
        });
    }

    public Task<TxnResult> TransactAsync(Txn transaction, CancellationToken cancellationToken = default)
    {
        // The relays and the sweeps serve all programs, and begin with a deletion.
        if (transaction.ThenSteps is not [var first, ..]) return inner.TransactAsync(transaction, cancellationToken);
        bool isOwn = first.Kind != OperationKind.Delete || first.Key.Span.EndsWith("}/b"u8);
        return isOwn ? GateAsync(first.Key, "txn", ExecuteAsync) : ExecuteAsync();

        async Task<TxnResult> ExecuteAsync()
        {
            TxnResult result = await inner.TransactAsync(SometimesToOutbox(transaction), cancellationToken);
            if (result.Succeeded && !transaction.IsReadOnly) await ReportAsync(first);
            return result;
        }
    }

    public IWatch Watch(WatchRequest request) => inner.Watch(request);

    // The world has one group. So a third of the writes, chosen by their size, lose their routes, as if their queues had moved.
    private static Txn SometimesToOutbox(Txn write) => write.ThenSteps[0].Value.Length % 3 != 1 ? write : Txn.If(write.Compares)
        .Then([.. write.ThenSteps.ToArray().Select(one => new TransactionStep(one.Kind, one.Key, one.Value) { Number = one.Number })])
        .Else(write.ElseSteps);

    private static Task<T> GateAsync<T>(ReadOnlyMemory<byte> key, string verb, Func<Task<T>> execute)
    {
        string name = Encoding.ASCII.GetString(key.Span);
        return GrainKey().Match(name) is { Success: true } match && Run.Find(match.Groups[1].Value) is { } run
            ? run.Store.RequestAsync(
                $"{verb} {name[..name.IndexOf('/', StringComparison.Ordinal)]} {match.Groups[2]}", name, verb == "get", execute)
            : execute();
    }

    private async Task ReportAsync(TransactionStep write)
    {
        bool isPatch = write.Kind is OperationKind.Patch or OperationKind.CompareAndPatch;
        await ReportAsync(write.Key, isPatch ? (await inner.GetAsync(write.Key)).Value : write.Value);
    }

    // The format is that of docs/internals/grain-states.md: flags in the second byte, and the first part has all items.
    private async Task ReportAsync(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> record)
    {
        const int Exists = 1, InParts = 2;
        string name = Encoding.ASCII.GetString(key.Span);
        if (!name.StartsWith("$grains/", StringComparison.Ordinal) || GrainKey().Match(name) is not { Success: true } match) return;
        if (match.Groups[2].Length != 1 || Run.Find(match.Groups[1].Value) is not { } run) return;
        if (record.IsEmpty) run.Store.NoteDeletion(name);
        int flags = record.IsEmpty ? 0 : record.Span[1];
        ReadOnlyMemory<byte> content = record.IsEmpty ? default : record[18..];
        if ((flags & InParts) != 0) content = (await inner.GetAsync($"{name}/parts/{Convert.ToHexString(record.Span[2..18])}/0000")).Value;
        run.Model.Commit(name[^1] == 'a' ? 0 : 1, (flags & Exists) == 0 ? null
            : [.. Item().Matches(Encoding.ASCII.GetString(content.Span)).Select(static item => int.Parse(item.ValueSpan[2..^1], null))]);
    }

    [GeneratedRegex(@"^\$(?:grains|inbox|outbox|timed)[^{]*\{[^/]*/[a-z]+/(p\d+)\}/(.*)")]
    private static partial Regex GrainKey();

    [GeneratedRegex("\"c\\d+\"")]
    private static partial Regex Item();
}
