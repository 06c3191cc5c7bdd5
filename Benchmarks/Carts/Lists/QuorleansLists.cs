using Orleans.Storage;
using Quorleans.Providers;

namespace Quorleans.Benchmarks.Carts;

/// <summary>Orders as grain states. The provider writes them as it does for a new grain, but without the activation and its read.</summary>
internal sealed class QuorleansLists(GrainStates states, IGrainStorage storage) : OrderLists
{
    public static GrainIndex<ListedOrder, (string, int, DateTime)> Recent { get; } =
        new("recent", "listed", "state", static order => [(order.Tenant, order.Status, order.Created)]) { IsDescending = true };

    protected override async Task StoreAsync(int orders, int callers)
    {
        await states.WaitForIndexAsync(Recent);
        await Parallel.ForAsync(0, orders, new ParallelOptions { MaxDegreeOfParallelism = callers }, async (number, cancellationToken) =>
        {
            GrainId grain = GrainId.Create(Recent.GrainType, GrainIdKeyExtensions.CreateGuidKey(Guid.NewGuid()));
            await storage.WriteStateAsync(Recent.StateName, grain, new GrainState<ListedOrder>(ListedOrder.Of(number)), cancellationToken);
        });
    }

    protected override async Task<IEnumerable<ListedOrder>> ReadPageAsync(string tenant)
    {
        GrainQuery<ListedOrder> open = Recent.Query().With(tenant).With(ListedOrder.Open);
        GrainPage<StoredState<ListedOrder>> page = await states.QueryAsync(open, new() { Limit = PageSize });
        return page.Items.Select(static stored => stored.State);
    }
}
