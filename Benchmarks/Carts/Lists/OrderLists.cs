using System.Diagnostics;

namespace Quorleans.Benchmarks.Carts;

/// <summary>Stores orders, and lists the newest open ones of random tenants. Each page is checked.</summary>
internal abstract class OrderLists
{
    protected const int PageSize = 20;

    public static void AddTo(ISiloBuilder silo)
    {
        if (silo.Configuration["PostgreSQL"] is { } postgres) silo.Services.AddSingleton<OrderLists>(_ => new PostgresLists(postgres));
#if !BEFORE_0_9
        else silo.AddQuorleansIndex(QuorleansLists.Recent).Services.AddSingleton<OrderLists, QuorleansLists>();
#endif
    }

    /// <summary>Runs a load with <see cref="Load.Orders"/>, and counts its pages in a histogram.</summary>
    public Task RunAsync(Load load, int[] histogram) => load.Work == Work.Write
        ? StoreAsync(load.Orders, load.Callers)
        : Task.WhenAll(Enumerable.Range(0, load.Callers).Select(_ => ReadPagesAsync(load, histogram)));

    protected abstract Task StoreAsync(int orders, int callers);

    protected abstract Task<IEnumerable<ListedOrder>> ReadPageAsync(string tenant);

    private static IEnumerable<int> NewestOpenOrders(int tenant, int orders)
    {
        for (int number = orders - ListedOrder.Tenants + tenant; number >= 0; number -= ListedOrder.Tenants)
        {
            if (ListedOrder.StatusOf(number) == ListedOrder.Open) yield return number;
        }
    }

    private async Task ReadPagesAsync(Load load, int[] histogram)
    {
        long start = Stopwatch.GetTimestamp();
        while (Stopwatch.GetElapsedTime(start) < load.Time)
        {
            int tenant = Random.Shared.Next(ListedOrder.Tenants);
            long sent = Stopwatch.GetTimestamp();
            IEnumerable<ListedOrder> page = await ReadPageAsync(ListedOrder.TenantOf(tenant));
            Interlocked.Increment(ref histogram[Latencies.BucketOf(Stopwatch.GetElapsedTime(sent))]);
            if (!page.Select(static order => order.Number).SequenceEqual(NewestOpenOrders(tenant, load.Orders).Take(PageSize)))
                throw new InvalidOperationException($"The page of tenant {tenant} has the wrong orders.");
        }
    }
}
