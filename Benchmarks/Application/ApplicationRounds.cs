using Quorleans.Benchmarks.Carts;
using Quorleans.Benchmarks.Peers;
using Quorleans.Benchmarks.Peers.Servers;
using Spectre.Console;

namespace Quorleans.Benchmarks.Application;

/// <summary>Measures the application with one storage at a time.</summary>
/// <param name="program">The application.</param>
/// <param name="folder">The folder for all data.</param>
/// <param name="warmUp">The time of writes before the early figure. A warm-up ends after three times as long at the latest.</param>
/// <param name="time">The time of one figure, and of one step of a warm-up.</param>
internal sealed class ApplicationRounds(string program, DirectoryInfo folder, TimeSpan warmUp, TimeSpan time)
{
    // A process that warms up compiles some hundred methods a second.
    private const int Callers = 64, QuietMethodsPerSecond = 10;
    private static readonly TimeSpan FirstSeconds = TimeSpan.FromSeconds(10);

    /// <summary>The figures so far.</summary>
    public Figures Figures { get; } = new();

    /// <summary>The program of Redis.</summary>
    public required string Redis { get; init; }

    /// <summary>Slows the disk; null omits the figures that need it.</summary>
    public required SlowSyncs? Syncs { get; init; }

    private string[] SyncSettings => Syncs is null ? [] : [$"--SyncLibrary={Syncs.Library}"];

    /// <summary>Starts three processes on empty storage, and takes each of their figures once.</summary>
    /// <param name="store">The storage.</param>
    /// <param name="takesAll">Whether to take all figures but that of cold grains. Otherwise it takes those that the leases need.</param>
    /// <param name="coldGrains">The number of cold grains; 0 omits their figure.</param>
    /// <param name="cancellationToken">Gives up.</param>
    public Task MeasureClusterAsync(Store store, bool takesAll, int coldGrains, CancellationToken cancellationToken) =>
        RunAsync(store, processes: 3, async (carts, database) =>
        {
            await MeasureRatesAsync(store, carts, takesAll, cancellationToken);
            if (takesAll || database is not null) await MeasureOneCallerAsync(store, carts, cancellationToken);
            if (takesAll) await MeasureIdleAsync(store, carts, database, cancellationToken);
            if (coldGrains == 0) return;
            Load cold = new(Work.WriteAndLeave, Callers, default, ColdCarts: coldGrains);
            await carts.RunAsync(cold, cancellationToken);
            await Task.Delay(time / 2, cancellationToken);
            Add(Figure.Activations, store, (await carts.RunAsync(cold with { Work = Work.Activate }, cancellationToken)).Rate());
        }, cancellationToken);

    /// <summary>Starts a single process on empty storage, and takes its figures once.</summary>
    public Task MeasureAloneAsync(Store store, CancellationToken cancellationToken) =>
        RunAsync(store, processes: 1, async (carts, _) =>
        {
            List<Latencies> writes = await WarmAsync(carts, new Load(Work.Write, Callers, time), default, cancellationToken);
            Add(Figure.AloneWarmUp, store, SecondsUntilQuiet(writes));
            Add(Figure.AloneWrites, store, writes[^1].Rate());
            List<Latencies> reads = await WarmAsync(carts, new Load(Work.Read, Callers, time), default, cancellationToken);
            Add(Figure.AloneReads, store, reads[^1].Rate());
        }, cancellationToken);

    /// <summary>Starts the application once for all rounds, with leases and the placement beside the data.</summary>
    public async Task MeasureLeasesAsync(int rounds, CancellationToken cancellationToken)
    {
        await using CartProcesses carts = new();
        string[] settings = ["--Placement=true", "--Orleans:Quorleans:LeaseReads=true", .. SyncSettings];
        await carts.StartAsync(program, NewFolder(), database: null, settings, cancellationToken);
        await carts.RunUntilAllLeadAsync(new Load(Work.Write, Callers, time, IsBesideLeader: true), cancellationToken);
        foreach (Work work in (Work[])[Work.Write, Work.Read])
            await WarmAsync(carts, new Load(work, Callers, time), default, cancellationToken);
        // One caller in each process runs code that batches do not need.
        foreach (Work work in (Work[])[Work.Write, Work.Read]) await carts.RunAsync(new Load(work, 3, time), cancellationToken);
        for (int round = 0; round < rounds; round++)
        {
            Add(Figure.PlacedWrites, Store.Quorleans, await RunAsync(Work.Write, isBesideLeader: true));
            if (Syncs is not null)
                Add(Figure.PlacedSlowWrites, Store.Quorleans, await Syncs.MeasureAsync(() => RunAsync(Work.Write, isBesideLeader: true)));
            Add(Figure.LeaseReads, Store.Quorleans, await RunAsync(Work.Read, isBesideLeader: false));
            Add(Figure.PlacedLeaseReads, Store.Quorleans, await RunAsync(Work.Read, isBesideLeader: true));
        }

        Task<double> RunAsync(Work work, bool isBesideLeader) => carts.RunAloneAsync(work, time, isBesideLeader, cancellationToken);
    }

    /// <summary>Starts the application with streams. The ways to send an event take turns in its processes.</summary>
    public async Task MeasureEventsAsync(int rounds, CancellationToken cancellationToken)
    {
        await using CartProcesses carts = new();
        await carts.StartAsync(program, NewFolder(), database: null, ["--Streams=true"], cancellationToken);
        (Figure Figure, Store Store, Work Work)[] ways =
        [
            (Figure.Events, Store.Quorleans, Work.Send), (Figure.Events, Store.MemoryStreams, Work.SendInMemory),
            (Figure.Outbox, Store.Quorleans, Work.WriteWithOutbox), (Figure.Outbox, Store.TwoCalls, Work.WriteThenSend),
        ];
        foreach ((_, _, Work work) in ways)
            await carts.RunUntilDeliveredAsync(new Load(work, Callers, warmUp / ways.Length), cancellationToken);
        for (int round = 0; round < rounds; round++)
        {
            foreach ((Figure figure, Store store, Work work) in round % 2 == 0 ? ways : ways.Reverse())
                Add(figure, store, await carts.RunUntilDeliveredAsync(new Load(work, Callers, time), cancellationToken));
        }
    }

    private static bool IsQuiet(Latencies step) => step.Compiled < QuietMethodsPerSecond * step.Seconds;

    private static double SecondsUntilQuiet(List<Latencies> steps) =>
        steps.TakeWhile(static step => !IsQuiet(step)).Sum(static step => step.Seconds);

    private async Task RunAsync(
        Store store, int processes, Func<CartProcesses, IPeerServers?, Task> measure, CancellationToken cancellationToken)
    {
        DirectoryInfo data = NewFolder();
        string files = data.CreateSubdirectory("database").FullName;
        await using IPeerServers? database = store switch
        {
            Store.Redis => await RedisServer.StartAsync(files, cancellationToken, Redis, Syncs?.Library),
            Store.PostgreSQL => await PostgresServer.StartAsync(files, [], cancellationToken),
            _ => null,
        };
        await using CartProcesses carts = new(processes);
        if (database is null) await carts.StartAsync(program, data, database: null, SyncSettings, cancellationToken);
        else await carts.StartAsync(program, data, $"--{store}={database.Endpoints}", [], cancellationToken);
        await measure(carts, database);
    }

    /// <summary>Repeats a load until the JIT compiler is quiet in all processes. The last step has the warm rate.</summary>
    /// <param name="carts">The processes.</param>
    /// <param name="load">One step.</param>
    /// <param name="least">The earliest time at which the last step begins.</param>
    /// <param name="cancellationToken">Gives up.</param>
    private async Task<List<Latencies>> WarmAsync(CartProcesses carts, Load load, TimeSpan least, CancellationToken cancellationToken)
    {
        List<Latencies> steps = [];
        for (TimeSpan began = default; ; began += load.Time)
        {
            steps.Add(await carts.RunAsync(load, cancellationToken));
            if (began >= least && IsQuiet(steps[^1])) return steps;
            if (began < 3 * warmUp) continue;
            AnsiConsole.Console.MarkupLineInterpolated($"[yellow]The JIT compiler is not quiet after {began.TotalSeconds:F0} s.[/]");
            return steps;
        }
    }

    private async Task MeasureRatesAsync(Store store, CartProcesses carts, bool takesAll, CancellationToken cancellationToken)
    {
        Load load = new(Work.Write, Callers, time);
        List<Latencies> writes = await WarmAsync(carts, load, takesAll ? warmUp : default, cancellationToken);
        if (takesAll)
        {
            Add(Figure.FirstWrites, store, writes.Take((int)Math.Ceiling(FirstSeconds / time)).Average(static step => step.Rate()));
            Figure early = Figure.EarlyWrites with { Name = $"{Figure.EarlyWrites.Name} {warmUp.TotalSeconds:F0} s" };
            Add(early, store, writes[(int)Math.Ceiling(warmUp / time)].Rate());
            Add(Figure.WarmUp, store, SecondsUntilQuiet(writes));
            Add(Figure.Writes, store, writes[^1].Rate());
            Add(Figure.P99, store, writes[^1].P99Milliseconds());
        }

        List<Latencies> reads = await WarmAsync(carts, load with { Work = Work.Read }, default, cancellationToken);
        if (takesAll) Add(Figure.Reads, store, reads[^1].Rate());
    }

    private async Task MeasureOneCallerAsync(Store store, CartProcesses carts, CancellationToken cancellationToken)
    {
        // A database is equally far from all processes, and has no leases. So each of its rates is the peer of several rows.
        bool isOurs = store == Store.Quorleans;
        await RunAsync(Work.Write); // a lone write runs code that batches do not need
        Share(await RunAsync(Work.Write), Figure.SingleWrites, Figure.PlacedWrites);
        if (Syncs is not null && store != Store.PostgreSQL)
            Share(await Syncs.MeasureAsync(() => RunAsync(Work.Write)), Figure.SlowWrites, Figure.PlacedSlowWrites);

        // This pass warms up a lone read. The process that leads the only group is by far the fastest in it.
        List<(double Rate, int Process)> pass = [];
        foreach (int process in carts.All) pass.Add((await ReadAsync(process, time / 6), process));
        Share(await RunAsync(Work.Read), Figure.SingleReads, Figure.PlacedReads, Figure.LeaseReads, Figure.PlacedLeaseReads);
        if (isOurs) Add(Figure.PlacedReads, store, await ReadAsync(pass.Max().Process, time / 2));

        Task<double> RunAsync(Work work) => carts.RunAloneAsync(work, time * 0.6, isBesideLeader: false, cancellationToken);

        async Task<double> ReadAsync(int process, TimeSpan duration) =>
            (await carts.RunAsync(process, new Load(Work.Read, 1, duration), cancellationToken)).Rate();

        void Share(double rate, Figure figure, params Figure[] others)
        {
            Add(figure, store, rate);
            foreach (Figure other in isOurs ? [] : others) Figures.Add(other, store, rate);
        }
    }

    private async Task MeasureIdleAsync(Store store, CartProcesses carts, IPeerServers? database, CancellationToken cancellationToken)
    {
        // Until then, the JIT compiler optimizes the code of an idle process, and idle groups take their checkpoints.
        await Task.Delay(warmUp + time, cancellationToken);
        Footprint[] idle = await Task.WhenAll(
            new[] { carts, database }.OfType<IPeerServers>().Select(one => Footprint.MeasureAsync(one, time, cancellationToken)));
        double others = idle.Skip(1).Sum(static one => one.ProcessorPercent);
        Add(Figure.IdleCpu, store, (idle[0].ProcessorPercent * carts.ProcessIds.Count) + others);
        Add(Figure.Memory, store, idle[0].ResidentMegabytes);
    }

    private DirectoryInfo NewFolder()
    {
        folder.CreateSubdirectory("round").Delete(recursive: true);
        return folder.CreateSubdirectory("round");
    }

    private void Add(Figure figure, Store store, double value)
    {
        Figures.Add(figure, store, value);
        AnsiConsole.Console.MarkupLineInterpolated($"[grey]{Figures.NameOf(store)}, {figure.Name}: {Mark.Text(value, figure.Unit)}[/]");
    }
}
