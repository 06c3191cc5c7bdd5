using Quorleans.Clerk;
using Quorleans.Hosting;
using Quorleans.Tests.Shared.Capacity;

namespace Quorleans.Benchmarks.Storage;

/// <summary>One node in this process.</summary>
internal static class LocalNode
{
    /// <summary>Runs a part with the services and the folder of a new node.</summary>
    public static Task<IReadOnlyList<Mark>> MeasureAsync(
        StoragePlan plan, long budgetBytes, Func<IServiceProvider, string, Task<IReadOnlyList<Mark>>> part,
        CancellationToken cancellationToken) => plan.InFolderAsync("node", async folder =>
    {
        await using EmbeddedCluster cluster = new(new EmbeddedClusterOptions
        {
            DataDirectory = folder, Nodes = 1, SiloPort = 0, GatewayPort = 0, MemoryBudgetBytes = budgetBytes,
            ConfigureSilo = static (_, silo) =>
                silo.Services.AddQuorleansClerk(static clerk => clerk.OperationTimeout = TimeSpan.FromMinutes(1)),
        });
        await cluster.StartAsync(cancellationToken);
        return await part(cluster.GetServices("n1")!, folder);
    });

    /// <summary>Makes a number of writes with enough callers to fill the batches.</summary>
    public static Task ForEachAsync(int count, Func<int, Task> write, CancellationToken cancellationToken)
    {
        int next = -1;
        return Callers.RunAsync(2048, async (_, stop) =>
        {
            for (int i; !stop.IsCancellationRequested && (i = Interlocked.Increment(ref next)) < count;) await write(i);
        }, cancellationToken);
    }
}
