namespace Quorleans.CrashPoints;

/// <summary>Tries a power failure at every disk operation of a node with the real store.</summary>
/// <param name="seed">Chooses the workload.</param>
/// <param name="nodes">1, so that no other replica can make up for a lost write; or 3, so that the node receives runs.</param>
internal sealed class StoreSweep(int seed, int nodes)
{
    /// <summary>The number of disk operations of the workload without a failure.</summary>
    /// <exception cref="ViolationException">The workload lacks a kind of work.</exception>
    internal long CountOperations(out string what)
    {
        StoreWorld world = new(seed, nodes, point: null);
        world.Run();
        (long operations, (long checkpoints, long merges, long received)) = (world.Operations, world.Work);
        what = $"{nodes} nodes, the migration, {checkpoints} checkpoints, {merges} merges, {received} bytes of received runs";
        if (checkpoints < 3 || merges < 2 || (nodes > 1 && received == 0)) throw new ViolationException($"the workload has only {what}");
        world.Check(expectsCut: false);
        return operations;
    }

    /// <exception cref="ViolationException">A promise was broken.</exception>
    internal void Try(CrashPoint point)
    {
        StoreWorld world = new(seed, nodes, point);
        world.Run();
        world.Check(expectsCut: true);
    }
}
