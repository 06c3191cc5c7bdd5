using Quorleans.Benchmarks.Carts;

namespace Quorleans.Benchmarks.Application;

/// <summary>Small writes with delays, and writes with events, beside PostgreSQL.</summary>
internal sealed class PostgresRows(Setup setup, Turns turns, CancellationToken cancellationToken)
{
    private const string Replicated = "replicated PostgreSQL";

    public async Task MeasureDelaysAsync()
    {
        Conditions conditions = await setup.GetConditionsAsync();
        await using Stage stage = new(setup, cancellationToken) { Conditions = conditions, Standbys = 2 };
        await stage.StartRelayAsync();
        Deployment peer = await stage.StartAsync(Store.PostgreSQL) with { Name = Replicated };
        Deployment[] both = [await stage.StartAsync(Store.Quorleans), peer];
        foreach (Deployment one in both) await turns.WarmAsync(one.With(Work.Write));
        if (setup.Wants(Group.Cloud)) await CompareAsync(roundTrip: 1, target: 4, targetOfOne: 1);
        if (setup.Wants(Group.Far)) await CompareAsync(roundTrip: 30, null, null);

        async Task CompareAsync(int roundTrip, double? target, double? targetOfOne)
        {
            string title = $"small writes, round trips of {roundTrip} ms, syncs of 1 ms";
            await turns.CompareAsync(new Figure($"{title}, 64 callers", target, Replicated), Slowed(Deployment.Callers));
            await turns.CompareAsync(new Figure($"{title}, one caller", targetOfOne, Replicated), Slowed(1));

            IEnumerable<Contender> Slowed(int callers) => both.Select(one => conditions.Slow(one.With(Work.Write, callers), roundTrip));
        }
    }

    public async Task MeasureEventsAsync()
    {
        await using Stage stage = new(setup, cancellationToken);
        string[] streams = ["--Streams=true"];
        Deployment ours = await stage.StartAsync(Store.Quorleans, streams);
        Contender outbox = ours.With(Work.WriteWithOutbox);
        await turns.WarmAsync(outbox);
        if (setup.Wants(Group.Streams))
        {
            Contender memory = ours.With(Work.SendInMemory) with { Name = "memory streams" };
            Contender twoCalls = ours.With(Work.WriteThenSend) with { Name = "two calls" };
            await turns.WarmAsync(memory);
            await turns.CompareAsync(new Figure("stream events, 64 producers", 0.5, memory.Name), ours.With(Work.Send), memory);
            await turns.CompareAsync(new Figure("writes with an event, 64 callers", 1, twoCalls.Name), outbox, twoCalls);
        }

        if (!setup.Wants(Group.Events)) return;
        Deployment peer = await stage.StartAsync(Store.PostgreSQL, streams);
        await turns.WarmAsync(peer.With(Work.WriteThenSend));
        List<Deployment> withOutbox = [ours];
        if (setup.Wants(Group.Transactions))
        {
            withOutbox.Add(await stage.StartAsync(TransactionRows.Held, [.. streams, TransactionRows.Hold]));
            await turns.WarmAsync(withOutbox[^1].With(Work.WriteWithOutbox));
        }

        await CompareAsync(new Figure("writes with a delivered event, 64 callers", 2, peer.Name) { Kilobytes = (8, null) }, 64);
        await CompareAsync(new Figure("writes with a delivered event, 1,000 callers", 2, peer.Name), 1000);

        Task CompareAsync(Figure figure, int callers) => turns.CompareAsync(
            figure, [.. withOutbox.Select(one => one.With(Work.WriteWithOutbox, callers)), peer.With(Work.WriteThenSend, callers)]);
    }
}
