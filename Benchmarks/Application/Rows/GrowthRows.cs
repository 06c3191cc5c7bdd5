using Quorleans.Benchmarks.Carts;

namespace Quorleans.Benchmarks.Application;

/// <summary>New grains, and random ones of many, in processes with the heap of a small container.</summary>
internal sealed class GrowthRows(Setup setup, Turns turns, CancellationToken cancellationToken)
{
    private static readonly Load NewGrains = new(Work.WriteAndLeave, Deployment.Callers) { Visits = Visits.New };

    public async Task MeasureAsync()
    {
        int[] sizes = [2048, 512];
        await using Stage stage = new(setup, cancellationToken) { ContainerMebibytes = sizes[0] };
        List<Deployment> all = await StartAsync(stage);

        Turns.Say($"Storing {setup.StoredGrains:N0} states in each storage.");
        Load fill = new(Work.Write, 3 * Deployment.Callers, ColdCarts: setup.StoredGrains) { Visits = Visits.Each };
        await Task.WhenAll(all.Select(one => one.Carts.RunAsync(fill, cancellationToken)));

        foreach (int mebibytes in sizes)
        {
            foreach (Deployment one in all)
            {
                if (one.Carts.ContainerMebibytes != mebibytes) await one.Carts.ResizeAsync(mebibytes, cancellationToken);
                await turns.WarmAsync(one.With(NewGrains));
            }

            await CompareAsync(all, $"{mebibytes} MiB");
        }
    }

    private async Task CompareAsync(List<Deployment> all, string size)
    {
        Load random = NewGrains with { Visits = Visits.Random, ColdCarts = setup.StoredGrains };
        await CompareRowAsync("new grains", NewGrains, target: 0.8);
        await CompareRowAsync($"reads of random grains of {setup.StoredGrains:N0}", random with { Work = Work.ActivateAndLeave });
        await CompareRowAsync($"writes of random grains of {setup.StoredGrains:N0}", random);

        Task CompareRowAsync(string row, Load load, double? target = null) =>
            turns.CompareAsync(new Figure($"{size}: {row}", target) { HasLatencyRow = true }, all.Select(one => one.With(load)));
    }

    private async Task<List<Deployment>> StartAsync(Stage stage)
    {
        List<Deployment> all = [];
        foreach (string store in (string[])[Store.Quorleans, Store.Redis, Store.PostgreSQL]) all.Add(await stage.StartAsync(store));
        if (setup.Wants(Group.Protected)) all.Add(await stage.StartAsync(Store.ProtectedRedis));
        if (setup.Wants(Group.Cache))
            all.Add(await stage.StartAsync("a budget of 64 MiB", [$"--Orleans:Quorleans:MemoryBudgetBytes={64 << 20}"]));
        return all;
    }
}
