using Quorleans.Benchmarks.Peers;
using Quorleans.Benchmarks.Peers.Servers;
using Quorleans.Tests.Shared.Processes;

namespace Quorleans.Benchmarks.Application;

/// <summary>Large puts beside etcd, with the servers and the clients of <c>peers</c>.</summary>
internal sealed class PutRows(Setup setup, Turns turns, CancellationToken cancellationToken)
{
    private static readonly Cell Puts = new(Cell.Put, Deployment.Callers, 16 * 1024);
    private static readonly TimeSpan EtcdWarmUp = TimeSpan.FromSeconds(15);

    public async Task MeasureAsync()
    {
        await using Stage stage = new(setup, cancellationToken);
        Contender etcd = await StartAsync(stage, StoreKind.Etcd, StoreKind.Of(StoreKind.EtcdTls));
        Contender ours = await StartAsync(stage, Store.Quorleans, StoreKind.Of(StoreKind.QuorleansTls));
        // etcd keeps each revision, so it would be full after a long warm-up. Only its client needs one.
        await etcd.RunAsync(TimeSpan.FromTicks(Math.Min(turns.WarmUp.Ticks / 3, EtcdWarmUp.Ticks)));
        await turns.WarmAsync(ours);
        await turns.CompareAsync(new Figure("puts of 16 KiB, 64 clients", 2, etcd.Name), ours, etcd);
    }

    private async Task<Contender> StartAsync(Stage stage, string name, StoreKind kind)
    {
        if (kind.Missing() is { } missing) throw new InvalidOperationException(missing);
        string silo = setup.Silo ?? Programs.Silo;
        IPeerServers servers = stage.Keep(await kind.StartAsync(stage.NewFolder().FullName, silo, cancellationToken));
        ClientsProcess clients = stage.Keep(ClientsProcess.Start(kind.Name, servers.Endpoints));
        return new Contender(name, [.. servers.ProcessIds, clients.Id], async time =>
        {
            CellResult result = await clients.RunAsync(new CellPlan(Puts, TimeSpan.Zero, time), cancellationToken);
            return result.Error is null
                ? new Slice(result.PerSecond * time.TotalSeconds, time.TotalSeconds, result.P99Ms)
                : throw new InvalidOperationException($"{result.Errors} puts of {name} have failed, such as {result.Error}");
        });
    }
}
