using Quorleans.Benchmarks.Peers.Servers;

namespace Quorleans.Benchmarks.Peers;

/// <summary>One store, alone on the machine: started, measured and killed.</summary>
internal sealed class StoreRound(StoreKind kind, PeersOptions options, StoreFigures figures)
{
    private const int PreparingClients = 64;
    private static readonly Cell OnePut = new(Cell.Put, 1, 64);
    private static readonly TimeSpan Settle = TimeSpan.FromSeconds(2);

    /// <summary>Runs it.</summary>
    public async Task RunAsync(CancellationToken cancellationToken)
    {
        string folder = Directory.CreateDirectory(Path.Combine(options.Folder, kind.Name)).FullName;
        try
        {
            await using IPeerServers servers = await kind.StartAsync(folder, options.Silo, cancellationToken);
            await MeasureFirstAsync(servers, cancellationToken);
            await Task.Delay(Settle, cancellationToken);
            Footprint idle = await Footprint.MeasureAsync(servers, options.Look, cancellationToken);
            figures.Idle.Add(idle);
            options.Say(FormattableString.Invariant($"{kind.Name}: idle, a node: {idle.ProcessorPercent:F1} % of a processor, {idle.ResidentMegabytes:F0} MB"));
            await MeasureCellsAsync(servers, cancellationToken);
            figures.MegabytesAfterLoad.Add((await Footprint.MeasureAsync(servers, TimeSpan.Zero, cancellationToken)).ResidentMegabytes);
        }
        finally
        {
            Directory.Delete(folder, recursive: true);
        }
    }

    // The clients are as cold as the store: their code is not compiled yet.
    private async Task MeasureFirstAsync(IPeerServers servers, CancellationToken cancellationToken)
    {
        await using ClientsProcess clients = ClientsProcess.Start(kind.Name, servers.Endpoints);
        CellResult first = await clients.RunAsync(new CellPlan(OnePut, TimeSpan.Zero, options.Look), cancellationToken);
        Add(first, figures.First, FormattableString.Invariant($"the first {options.Look.TotalSeconds:0.#} s of {OnePut}"));
    }

    private async Task MeasureCellsAsync(IPeerServers servers, CancellationToken cancellationToken)
    {
        await using ClientsProcess clients = ClientsProcess.Start(kind.Name, servers.Endpoints);
        await PrepareAsync(clients, options, cancellationToken);
        foreach (Cell cell in options.Cells)
        {
            if (!figures.Rates.TryGetValue(cell, out List<double>? rates)) figures.Rates[cell] = rates = [];
            Add(await clients.RunAsync(new CellPlan(cell, options.WarmUp, options.Time), cancellationToken), rates, cell.ToString());
        }
    }

    /// <summary>Runs each operation for a while, so that the cells show a store and clients that have been in use.</summary>
    public static async Task PrepareAsync(ClientsProcess clients, PeersOptions options, CancellationToken cancellationToken)
    {
        // Puts stand for watches and leases, which would add to those that are measured.
        IEnumerable<Cell> cells = options.Cells.Select(static cell => cell.Operation is Cell.Event or Cell.Renewal ? cell with { Operation = Cell.Put, Clients = PreparingClients } : cell);
        foreach (Cell cell in cells.DistinctBy(static cell => cell.Operation))
            await clients.RunAsync(new CellPlan(cell with { Clients = Math.Max(cell.Clients, PreparingClients) }, TimeSpan.Zero, options.Preparation), cancellationToken);
    }

    private void Add(CellResult result, List<double> rates, string what)
    {
        rates.Add(result.PerSecond);
        figures.Errors += result.Errors;
        string errors = result.Error is null ? "" : FormattableString.Invariant($"; {result.Errors} errors, such as {result.Error}");
        options.Say(FormattableString.Invariant($"{kind.Name}: {what}: {result.PerSecond:F0}/s, p50 {result.P50Ms:F2} ms, p99 {result.P99Ms:F2} ms{errors}"));
    }
}
