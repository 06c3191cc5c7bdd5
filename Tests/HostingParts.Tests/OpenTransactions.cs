using System.Buffers.Binary;
using Quorleans.GrainInterfaces;
using Quorleans.Grains.Raft;
using Quorleans.KeyValue;
using Quorleans.Raft.Node;
using Quorleans.Tests.Shared;

namespace Quorleans.HostingParts.Tests;

/// <summary>
/// The records of cluster version 3 in the directory of <see cref="FormatTests"/>: a prepared transaction that holds an expired lease,
/// and the results of a transaction that another client has committed.
/// </summary>
internal static class OpenTransactions
{
    private const long Lease = 7, Never = long.MaxValue / 2;
    private static readonly ClientId Owner = new(3), Other = new(4);
    private static readonly TransactionId Holder = new(Never, Owner, 1), Committed = new(Never, Owner, 2);
    private static readonly byte[] Leased = "{t}leased"u8.ToArray(), Written = "{t}written"u8.ToArray(), Clock = "{t}clock"u8.ToArray();

    public static async Task BeginAsync(NodeService service)
    {
        byte[] life = new byte[sizeof(long)];
        BinaryPrimitives.WriteInt64LittleEndian(life, 1);
        TransactionStep put = new(OperationKind.PutLeased, Leased, "100"u8.ToArray()) { Number = Lease };
        // One batch, so that no time passes between the grant and the preparation.
        await WriteAsync(
            service, Owner,
            new() { Kind = OperationKind.GrantLease, Sequence = 1, Key = Leased, Number = Lease, Value = life },
            new() { Kind = OperationKind.PutExpiring, Sequence = 2, Key = Clock, Number = 2 },
            Step(3, CommitPhase.Prepare, Holder, put, new TransactionStep(OperationKind.Increment, Leased, default) { Number = 1 }),
            Step(4, CommitPhase.Prepare, Committed, new TransactionStep(OperationKind.Put, Written, "1"u8.ToArray())));
        await WriteAsync(service, Other, Step(1, CommitPhase.Commit, Committed));
        await Eventually.Holds("the lease's time is over", async () => await GetAsync(service, Clock) == OperationStatus.NotFound);
    }

    public static async Task FinishAsync(NodeService service)
    {
        OperationResult[] kept = Read((await WriteAsync(service, Owner, Step(5, CommitPhase.Commit, Committed)))[0].Value);
        Assert.True(Assert.Single(kept).Version > 0);
        OperationResult[] held = Read((await WriteAsync(service, Owner, Step(6, CommitPhase.Commit, Holder)))[0].Value);
        Assert.Equal("101"u8.ToArray(), held[1].Value.ToArray());
        Assert.Equal((OperationStatus.Ok, OperationStatus.NotFound), (await GetAsync(service, Written), await GetAsync(service, Leased)));
    }

    private static WriteOperation Step(long sequence, CommitPhase phase, TransactionId id, params TransactionStep[] steps) => new()
    {
        Kind = OperationKind.CommitStep, Sequence = sequence, Key = Leased, Number = (long)phase,
        Value = steps.Length == 0 ? CommitStep.Encode(id) : CommitStep.Encode(id, new ShardId(63), TransactionCodec.Encode([], steps, [])),
    };

    private static async Task<OperationResult[]> WriteAsync(NodeService service, ClientId client, params WriteOperation[] operations)
    {
        WriteBatchBuilder batch = new(KeyValueLimits.Default);
        batch.Begin(client);
        foreach (WriteOperation operation in operations) Assert.True(batch.TryAdd(operation with { DeadlineMs = Never }));
        OperationResult[] results = await SubmitAsync(service, isQuery: false, batch.ToArray());
        Assert.All(results, static result => Assert.Equal(OperationStatus.Ok, result.Status));
        return results;
    }

    private static async Task<OperationStatus> GetAsync(NodeService service, byte[] key)
    {
        ReadBatchBuilder batch = new(KeyValueLimits.Default);
        batch.Begin();
        Assert.True(batch.TryAdd(ReadOperation.Get(key)));
        return (await SubmitAsync(service, isQuery: true, batch.ToArray()))[0].Status;
    }

    private static async Task<OperationResult[]> SubmitAsync(NodeService service, bool isQuery, byte[] batch)
    {
        SubmitReply reply = await service.SubmitAsync(NodeService.StoreGroup, new SubmitRequest(0, isQuery, batch));
        Assert.True(reply.Status == OutcomeStatus.Ok, reply.Error);
        return Read(reply.Result);
    }

    private static OperationResult[] Read(ReadOnlyMemory<byte> batch)
    {
        ResultBatchReader reader = new(batch);
        List<OperationResult> results = [];
        while (reader.TryRead(out OperationResult result)) results.Add(result);
        return [.. results];
    }
}
