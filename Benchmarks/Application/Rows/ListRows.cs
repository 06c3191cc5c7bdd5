using Quorleans.Benchmarks.Carts;

namespace Quorleans.Benchmarks.Application;

/// <summary>A page of a list among many orders, beside the same page among few, and beside PostgreSQL.</summary>
internal sealed class ListRows(Setup setup, Turns turns, CancellationToken cancellationToken)
{
    private const int FewOrders = 20_000, Writers = 512, Readers = 12;

    public async Task MeasureAsync()
    {
        int many = setup.StoredGrains;
        int few = Math.Min(FewOrders, many);
        Figure cpu = new($"CPU for a page of 20 of {many:N0} orders", 1.5, $"{few:N0} orders", Figure.Cpu);

        // A single caller's rate is the inverse of the mean latency.
        Figure latency = new($"pages of 20 of {many:N0} orders, one caller", 1 / 3.0, Store.PostgreSQL) { HasLatencyRow = true };
        if (!turns.Wants(cpu.Name) && !turns.Wants(latency.Name)) return;

        await using Stage stage = new(setup, cancellationToken);
        Deployment ours = await StartAsync(stage, Store.Quorleans, many);
        await CompareAsync(cpu, few, Readers);
        await CompareAsync(latency, many, callers: 1);

        async Task CompareAsync(Figure figure, int ordersOfPeer, int callers)
        {
            if (!turns.Wants(figure.Name)) return;
            await using Stage beside = new(setup, cancellationToken);
            Deployment peer = await StartAsync(beside, figure.Peer, ordersOfPeer);
            await turns.CompareAsync(figure, ours.With(Pages(many, callers)), peer.With(Pages(ordersOfPeer, callers)));
        }
    }

    private static Load Pages(int orders, int callers) => new(Work.Read, callers) { Orders = orders };

    private async Task<Deployment> StartAsync(Stage stage, string store, int orders)
    {
        Deployment started = await stage.StartAsync(store, ["--Lists=true"]);
        Turns.Say($"{store}: storing {orders:N0} orders.");
        Latencies fill = await started.Carts.RunAsync(0, new Load(Work.Write, Writers) { Orders = orders }, cancellationToken);
        Turns.Say($"That took {fill.Seconds:F0} s.");
        await turns.WarmAsync(started.With(Pages(orders, Readers)));
        return started;
    }
}
