using System.Buffers.Binary;
using System.Runtime.CompilerServices;
using Quorleans.Clerk;
using Quorleans.KeyValue;
using Quorleans.KeyValue.Store;

namespace Quorleans.Simulation;

// Evicted clients. The model keeps its own list of fences, so it notices if a snapshot or a move loses one.
internal sealed partial class SerialOrder
{
    private readonly HashSet<(int Shard, ulong Silo)> _fenced = [];
    private readonly List<(ClientId Witness, ulong Silo, int Shard, long AtUs, ClerkOperation Fence)> _evictions = [];

    /// <summary>The silo of a client.</summary>
    internal static ulong SiloOf(ClientId client) => (ulong)(client.Value >> 64);

    /// <summary>A client has learned of an eviction, and fences the silo in a shard.</summary>
    internal void BeginFence(ClientId witness, ulong silo, int shard, ClerkOperation fence) =>
        _evictions.Add((witness, silo, shard, world.NowUs, fence));

    private static bool HasResult(Shard shard, ClientId client, long sequence)
    {
        ref readonly Session session = ref shard.Sessions.Find(client);
        return !Unsafe.IsNullRef(in session) && session.TryGet(sequence, out _);
    }

    private void CheckFences(ClientId client, in WriteOperationView write, int shard, OperationStatus status, bool isRetry)
    {
        if (write.Kind == OperationKind.Fence)
        {
            _fenced.Add((shard, BinaryPrimitives.ReadUInt64BigEndian(write.Value)));
            return;
        }

        bool isFenced = _fenced.Contains((shard, SiloOf(client)));
        bool finishes = write.Kind == OperationKind.CommitStep && write.Number > (long)CommitPhase.Decide;
        if (status == OperationStatus.Evicted)
        {
            marks.Reached("eviction: a write is refused");
            if (!isFenced) fail("only evicted clients are refused", $"{write.Kind} of {client} in shard {shard}");
        }
        else if (isFenced && CachedResult.IsOfDone(status))
        {
            if (isRetry) marks.Reached("eviction: a retry gets its earlier result");
            else if (finishes) marks.Reached("eviction: a transaction is finished");
            else fail("an evicted client writes nothing", $"{write.Kind} of {client} is executed in shard {shard}");
        }
    }

    /// <summary>An operation that a client begins after it has learned of an eviction succeeds only after the fence.</summary>
    private void CheckWitness(SerialCall call)
    {
        ClerkOperation operation = call.Operation;
        if (operation.Error is not null || operation.Transaction is not null) return;
        foreach ((ClientId witness, ulong silo, int shard, long atUs, ClerkOperation fence) in _evictions)
        {
            if (witness != call.Client || atUs >= call.CallUs || fence.Error is not null || _fenced.Contains((shard, silo))) continue;
            if (operation.Scan is not null || empty.Shards.Of(operation.Key.Span).Value == shard)
                fail("no operation overtakes a fence", $"{operation.Kind} of {witness} has succeeded before the fence of shard {shard}");
        }
    }
}
