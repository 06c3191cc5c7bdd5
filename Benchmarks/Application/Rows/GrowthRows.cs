using Quorleans.Benchmarks.Carts;

namespace Quorleans.Benchmarks.Application;

/// <summary>New grains, and random ones of many, in processes with the heap of a small container.</summary>
internal sealed class GrowthRows(Setup setup, Turns turns, CancellationToken cancellationToken)
{
    private static readonly Load NewGrains = new(Work.WriteAndLeave, Deployment.Callers) { Visits = Visits.New };

    public async Task MeasureAsync()
    {
        foreach (int mebibytes in (int[])[512, 2048])
            await turns.TryAsync($"{mebibytes} MiB", () => MeasureAsync(mebibytes));
    }

    private async Task MeasureAsync(int mebibytes)
    {
        Figure created = new($"{mebibytes} MiB: new grains", 0.8) { HasLatencyRow = true };
        Figure read = new($"{mebibytes} MiB: reads of random grains of {setup.StoredGrains:N0}") { HasLatencyRow = true };
        Figure written = new($"{mebibytes} MiB: writes of random grains of {setup.StoredGrains:N0}") { HasLatencyRow = true };
        bool wantsRandom = turns.Wants(read.Name) || turns.Wants(written.Name);
        if (!wantsRandom && !turns.Wants(created.Name)) return;

        await using Stage stage = new(setup, cancellationToken) { ContainerMebibytes = mebibytes };
        List<Deployment> all = await StartAsync(stage);
        await turns.CompareAsync(created, all.Select(static one => one.With(NewGrains)));
        if (!wantsRandom) return;

        Load fill = NewGrains with { Visits = Visits.Each, ColdCarts = setup.StoredGrains };
        foreach (Deployment one in all)
        {
            Turns.Say($"Storing {setup.StoredGrains:N0} grains in {one.Name}.");
            await one.Carts.RunAsync(fill, cancellationToken);
        }

        Load random = fill with { Visits = Visits.Random };
        await turns.CompareAsync(read, all.Select(one => one.With(random with { Work = Work.ActivateAndLeave })));
        await turns.CompareAsync(written, all.Select(one => one.With(random)));
    }

    private async Task<List<Deployment>> StartAsync(Stage stage)
    {
        const string sizedDirectory = "--SizedDirectory=true";
        List<Deployment> all = [];
        foreach (string store in setup.Stores) await AddAsync(store, [sizedDirectory]);
        if (setup.Wants(Group.Cache))
            await AddAsync("a budget of 64 MiB", [sizedDirectory, $"--Orleans:Quorleans:MemoryBudgetBytes={64 << 20}"]);
        return all;

        async Task AddAsync(string store, string[] features)
        {
            all.Add(await stage.StartAsync(store, features));
            await turns.WarmAsync(all[^1].With(NewGrains));
        }
    }
}
