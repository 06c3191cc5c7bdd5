using Quorleans.Benchmarks.Carts;
using Quorleans.Benchmarks.Peers.Servers;

namespace Quorleans.Benchmarks.Application;

/// <summary>The running application with one storage.</summary>
/// <param name="Name">The storage's name in the table.</param>
/// <param name="Carts">The processes of the application.</param>
/// <param name="Database">The storage's own processes; null for Quorleans.</param>
/// <param name="Relay">The relay that all connections pass, if there is one.</param>
/// <param name="Cancellation">Ends its loads.</param>
internal sealed record Deployment(
    string Name, CartProcesses Carts, IPeerServers? Database, IPeerServers? Relay, CancellationToken Cancellation)
{
    public const int Callers = 64;

    public int[] ProcessIds => [.. Carts.ProcessIds, .. Database?.ProcessIds ?? []];

    /// <summary>The contender with a load, whose time is that of each slice.</summary>
    public Contender With(Load load) => With(time => load switch
    {
        { Work: Work.Send or Work.SendInMemory or Work.WriteWithOutbox or Work.WriteThenSend } =>
            Carts.RunUntilDeliveredAsync(load with { Time = time }, Cancellation),
        { Callers: 1 } => Carts.RunAloneAsync(load with { Time = time }, Cancellation),
        _ => Carts.RunAsync(load with { Time = time }, Cancellation),
    });

    public Contender With(Work work, int callers = Callers) => With(new Load(work, callers));

    public Contender With(Func<TimeSpan, Task<Latencies>> run) =>
        new(Name, ProcessIds, async time => ToSlice(await run(time)), Relay);

    private static Slice ToSlice(Latencies calls) => new(calls.Calls(), calls.Seconds, calls.P99Milliseconds(), calls.Compiled);
}
