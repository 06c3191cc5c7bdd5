using Quorleans.Clerk;
using Quorleans.Hosting;
using Quorleans.KeyValue;

namespace Quorleans.Archive.Tests;

/// <summary>One node's view of a <see cref="ModelCluster"/>.</summary>
internal sealed class ModelNode(ModelCluster cluster, string name) : IArchivedStore
{
    private const int ChunkBytes = 200;

    public string Node => name;

    public IReadOnlyList<string> Nodes { get; } = [name];

    public ShardMap? Map => null;

    public bool HasSeveralGroups => cluster.HasSeveralGroups;

    public (Guid Id, ShardFunction Shards, KeyValueLimits Limits) Cluster => (cluster.Id, cluster.Shards, KeyValueLimits.Default);

    public IClerk Clerk => cluster.Clerk;

    public long SpoolBytes => cluster.SpoolBytes;

    public int ObjectBytes => 2 << 20;

    public bool HasStoppingSilos => false;

    public bool MayHaveTails => cluster.MayHaveTails;

    public TailStatus[] Tails => [.. cluster.Store.DescribeTails()];

    public long MostTailBytes => cluster.MostTailBytes;

    public void SlowWrites(IEnumerable<(int Gid, long RoomBytes)> rooms) => cluster.Throttle!.SetRooms(rooms);

    public Task<bool> HasEndedMajorityAsync() => Task.FromResult(!cluster.HasMajority);

    public Task<bool> LeadsAsync() => Task.FromResult(cluster.HasMajority && cluster.Running[0] == name);

    public Task<ReadOnlyMemory<byte>> ReadChangesAsync(string node, byte[] request) =>
        Task.FromResult<ReadOnlyMemory<byte>>(cluster.ReadChanges(request));

    public Task<bool> SendAsync(TailCommand command, int? gid, CancellationToken cancellationToken) => Task.FromResult(
        cluster.Apply((command.Action == TailAction.Start ? TailCommand.Start(cluster.Entries, ChunkBytes) : command).Encode()));

    public Task<(Cut? Cut, string? Problem)> TryCutAsync(CancellationToken cancellationToken) =>
        Task.FromResult<(Cut?, string?)>(cluster.HasMajority ? (Cut.Of(cluster.Store.ReadCut().Shards, []), null) : (null, "no leader"));

    public IAsyncEnumerable<Change> ReadItemsAsync(Change after, CancellationToken cancellationToken)
    {
        if (cluster.LostCaptures > 0)
        {
            cluster.LostCaptures--;
            throw new InvalidOperationException("The node that holds the capture does not answer.");
        }

        return cluster.ReadItems()
            .Where(item => item.Shard > after.Shard || (item.Shard == after.Shard && item.Key.Span.SequenceCompareTo(after.Key.Span) > 0))
            .ToAsyncEnumerable();
    }
}
