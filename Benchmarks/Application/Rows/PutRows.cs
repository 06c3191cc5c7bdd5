using Quorleans.Benchmarks.Peers;
using Quorleans.Benchmarks.Peers.Servers;

namespace Quorleans.Benchmarks.Application;

/// <summary>Puts and gets beside etcd, with the servers and the clients of <c>peers</c>.</summary>
internal sealed class PutRows(Setup setup, Turns turns, CancellationToken cancellationToken)
{
    private static readonly Cell Puts = new(Cell.Put, Deployment.Callers, 1024);
    private static readonly TimeSpan EtcdWarmUp = TimeSpan.FromSeconds(15);

    public async Task MeasureAsync()
    {
        string silo = setup.Silo ?? await PublishedSilo.MakeAsync(cancellationToken);
        await using Stage stage = new(setup, cancellationToken);
        Func<Cell, Contender> etcd = await StartAsync(stage, StoreKind.Etcd, StoreKind.Of(StoreKind.EtcdTls), silo);
        Func<Cell, Contender> ours = await StartAsync(stage, Store.Quorleans, StoreKind.Of(StoreKind.QuorleansTls), silo);
        // etcd keeps each revision, so it would be full after a long warm-up. Only its client needs one.
        await etcd(Puts).RunAsync(TimeSpan.FromTicks(Math.Min(turns.WarmUp.Ticks / 3, EtcdWarmUp.Ticks)));
        await turns.WarmAsync(ours(Puts));
        await CompareAsync(new Figure("puts of 1 KiB, 64 clients"), Puts);
        await CompareAsync(new Figure("gets of 1 KiB, 64 clients"), Puts with { Operation = Cell.Get });
        await CompareAsync(new Figure("puts of 16 KiB, 64 clients", 2, StoreKind.Etcd), Puts with { ValueBytes = 16 * 1024 });

        Task CompareAsync(Figure figure, Cell cell) => turns.CompareAsync(figure, ours(cell), etcd(cell));
    }

    private async Task<Func<Cell, Contender>> StartAsync(Stage stage, string name, StoreKind kind, string silo)
    {
        if (kind.Missing() is { } missing) throw new InvalidOperationException(missing);
        IPeerServers servers = stage.Keep(await kind.StartAsync(stage.NewFolder().FullName, silo, cancellationToken));
        ClientsProcess clients = stage.Keep(ClientsProcess.Start(kind.Name, servers.Endpoints));
        return cell => new Contender(name, [.. servers.ProcessIds, clients.Id], async time =>
        {
            CellResult result = await clients.RunAsync(new CellPlan(cell, TimeSpan.Zero, time), cancellationToken);
            return result.Error is null
                ? new Slice(result.PerSecond * time.TotalSeconds, time.TotalSeconds, result.P99Ms)
                : throw new InvalidOperationException($"{result.Errors} operations of {name} have failed, such as {result.Error}");
        });
    }
}
