using Quorleans.Benchmarks.Carts;
using Quorleans.Benchmarks.Peers;
using Quorleans.Benchmarks.Peers.Servers;
using Spectre.Console;

namespace Quorleans.Benchmarks.Application;

/// <summary>Measures the application with one storage at a time.</summary>
/// <param name="program">The application.</param>
/// <param name="folder">The folder for all data.</param>
/// <param name="warmUp">The time under load before the figures, including the first ten seconds.</param>
/// <param name="time">The time of one figure.</param>
internal sealed class ApplicationRounds(string program, DirectoryInfo folder, TimeSpan warmUp, TimeSpan time)
{
    private const int Callers = 64;
    private static readonly TimeSpan FirstSeconds = TimeSpan.FromSeconds(10), Rest = TimeSpan.FromSeconds(5);

    /// <summary>The figures so far.</summary>
    public Figures Figures { get; } = new();

    /// <summary>Starts the application on empty storage, and takes each figure of grain states once.</summary>
    public async Task MeasureStatesAsync(Store store, CancellationToken cancellationToken)
    {
        DirectoryInfo data = NewFolder();
        string files = data.CreateSubdirectory("database").FullName;
        await using IPeerServers? database = store switch
        {
            Store.Redis => await RedisServer.StartAsync(files, cancellationToken),
            Store.PostgreSQL => await PostgresServer.StartAsync(files, [], cancellationToken),
            _ => null,
        };
        await using CartProcesses carts = new();
        string? setting = database is null ? null : $"--{store}={database.Endpoints}";
        await carts.StartAsync(program, data, setting, [], cancellationToken);

        Add(Figure.FirstWrites, store, (await WriteAsync(FirstSeconds)).Rate());
        // The rest of the warm-up gives the JIT compiler time for the code of reads, too.
        await carts.RunAsync(new Load(Work.Read, Callers, (warmUp - FirstSeconds) / 4), cancellationToken);
        await WriteAsync((warmUp - FirstSeconds) * 3 / 4);
        Latencies writes = await WriteAsync(time);
        Add(Figure.Writes, store, writes.Rate());
        Add(Figure.P99, store, writes.P99Milliseconds());
        foreach ((Work work, Figure local, Figure placed) in ((Work, Figure, Figure)[])
            [(Work.Write, Figure.SingleWrites, Figure.PlacedWrites), (Work.Read, Figure.SingleReads, Figure.PlacedReads)])
        {
            double rate = await carts.RunAloneAsync(work, time / 2, isBesideLeader: false, cancellationToken);
            Add(local, store, rate);
            // A database is equally far from all processes.
            if (database is not null) Figures.Add(placed, store, rate);
        }

        await Task.Delay(Rest, cancellationToken);
        Footprint[] idle = await Task.WhenAll(
            new[] { carts, database }.OfType<IPeerServers>().Select(one => Footprint.MeasureAsync(one, time / 2, cancellationToken)));
        double others = idle.Skip(1).Sum(static one => one.ProcessorPercent);
        Add(Figure.IdleCpu, store, (idle[0].ProcessorPercent * carts.ProcessIds.Count) + others);
        Add(Figure.Memory, store, idle[0].ResidentMegabytes);

        Task<Latencies> WriteAsync(TimeSpan duration) => carts.RunAsync(new Load(Work.Write, Callers, duration), cancellationToken);
    }

    /// <summary>Starts the application with the placement beside the data. Carts with and without it take turns.</summary>
    public async Task MeasurePlacementAsync(int rounds, CancellationToken cancellationToken)
    {
        await using CartProcesses carts = new();
        await carts.StartAsync(program, NewFolder(), database: null, ["--Placement=true"], cancellationToken);
        await carts.RunUntilAllLeadAsync(new Load(Work.Write, Callers, Rest, IsBesideLeader: true), cancellationToken);
        await carts.RunAsync(new Load(Work.Read, Callers, warmUp / 4), cancellationToken);
        await carts.RunAsync(new Load(Work.Write, Callers, warmUp * 3 / 4), cancellationToken);
        for (int round = 0; round < rounds; round++)
        {
            foreach ((Work work, Figure figure) in ((Work, Figure)[])[(Work.Write, Figure.PlacedWrites), (Work.Read, Figure.PlacedReads)])
            {
                Add(figure, Store.Quorleans, await carts.RunAloneAsync(work, time / 2, isBesideLeader: true, cancellationToken));
                Add(figure, Store.LocalPlacement, await carts.RunAloneAsync(work, time / 2, isBesideLeader: false, cancellationToken));
            }
        }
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
                Add(figure, store, await carts.RunUntilDeliveredAsync(new Load(work, Callers, time / 2), cancellationToken));
        }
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
