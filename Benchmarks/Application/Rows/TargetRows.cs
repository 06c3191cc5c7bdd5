using Quorleans.Benchmarks.Carts;

namespace Quorleans.Benchmarks.Application;

/// <summary>A new process, ordinary classes, reads and the idle state. With <c>--baseline</c>, that version takes turns, too.</summary>
internal sealed class TargetRows(Setup setup, Turns turns, CancellationToken cancellationToken)
{
    // Both states have 40 kB in Quorleans' JSON.
    private static readonly Load Plain = new(Work.Write, Deployment.Callers, Lines: 216);
    private static readonly Load Ordinary = Plain with { Lines = 118, IsOrdinary = true };

    private TimeSpan FirstSeconds => TimeSpan.FromSeconds(Math.Min(40, turns.WarmUp.TotalSeconds));

    public async Task MeasureAsync()
    {
        await using Stage stage = new(setup, cancellationToken);
        Figure first = new($"writes in the first {FirstSeconds.TotalSeconds:F0} s", 0.7);
        List<Deployment> all = await StartAsync(stage, setup.Wants(Group.Start) ? first : null);
        if (setup.Baseline is not null)
        {
            (string version, string program) = await setup.BuildBaselineAsync();
            all.Add(await stage.StartAsync(version, program: program));
            await turns.WarmAsync(all[^1].With(Work.Write));
        }

        if (setup.Wants(Group.Writes))
        {
            await turns.CompareAsync(new Figure("small writes, 64 callers"), all.Select(static one => one.With(Work.Write)));
            await turns.CompareAsync(new Figure("small writes, one caller"), all.Select(static one => one.With(Work.Write, 1)));
        }

        if (setup.Wants(Group.Reads))
        {
            await turns.CompareAsync(new Figure("reads, 64 callers", 1.5), all.Select(static one => one.With(Work.Read)));
            await turns.CompareAsync(new Figure("reads, one caller", 0.8), all.Select(static one => one.With(Work.Read, 1)));
        }

        if (setup.Wants(Group.Idle)) await new CartRows(setup, turns, cancellationToken).MeasureIdleAsync([.. all]);
        if (setup.Wants(Group.Ordinary)) await MeasureOrdinaryAsync(all);
        if (setup.Wants(Group.Defaults)) await MeasureDefaultsAsync(all[0], new Figure($"{first.Name} with .NET's defaults"));
    }

    /// <summary>The cost of <c>UseQuorleansLoadShedding</c> for calls that it admits at once.</summary>
    public async Task MeasureSheddingAsync()
    {
        const string peer = "no load shedding";
        await using Stage stage = new(setup, cancellationToken);
        Deployment with = await stage.StartAsync(Store.Quorleans);
        await turns.WarmAsync(with.With(Work.Write));
        Deployment without = await stage.StartAsync(peer, ["--LoadShedding=false"]);
        await turns.WarmAsync(without.With(Work.Write));
        await turns.CompareAsync(new Figure("small writes, 64 callers", 0.97, peer), with.With(Work.Write), without.With(Work.Write));
        await turns.CompareAsync(new Figure("reads, 64 callers", 0.97, peer), with.With(Work.Read), without.With(Work.Read));
    }

    private async Task MeasureOrdinaryAsync(List<Deployment> all)
    {
        await turns.CompareAsync(new Figure("writes of 40 kB, ordinary classes", 2.5), all.Select(static one => one.With(Ordinary)));
        await turns.CompareAsync(
            new Figure("reads of 40 kB, ordinary classes"), all.Select(static one => one.With(Ordinary with { Work = Work.Read })));
        Contender plain = all[0].With(Plain) with { Name = "the simplest classes" };
        Figure cpu = new("CPU for a write of ordinary classes", 1.2, plain.Name, Figure.Cpu);
        await turns.CompareAsync(cpu, all[0].With(Ordinary), plain);
    }

    private async Task MeasureDefaultsAsync(Deployment tuned, Figure first)
    {
        await using Stage stage = new(setup, cancellationToken) { RuntimeSettings = RuntimeSettings.None };
        Deployment[] both = [tuned, (await StartAsync(stage, first))[0] with { Name = ".NET's defaults" }];
        await turns.CompareAsync(new Figure("warm writes, 64 callers"), both.Select(static one => one.With(Work.Write)));
        await turns.CompareAsync(new Figure("warm writes, one caller"), both.Select(static one => one.With(Work.Write, 1)));
        await turns.CompareAsync(new Figure("warm writes of 40 kB"), both.Select(static one => one.With(Ordinary)));
    }

    // A store is warm before the next one starts, because its JIT compiler would take that one's CPU time.
    private async Task<List<Deployment>> StartAsync(Stage stage, Figure? first)
    {
        (List<Deployment> all, List<(string, double[])> rates) = ([], []);
        foreach (string store in setup.Stores)
        {
            all.Add(await stage.StartAsync(store));
            Contender writes = all[^1].With(Work.Write);
            if (first is not null) rates.Add((store, [(await writes.RunAsync(FirstSeconds)).Rate]));
            await turns.WarmAsync(writes);
        }

        if (first is not null) turns.Figures.Add(first, rates);
        return all;
    }
}
