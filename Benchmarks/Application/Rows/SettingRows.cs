using Quorleans.Benchmarks.Carts;

namespace Quorleans.Benchmarks.Application;

/// <summary>Each runtime setting alone, and <c>SpareThreads</c>, beside Quorleans and Redis with .NET's defaults.</summary>
internal sealed class SettingRows(Setup setup, Turns turns, CancellationToken cancellationToken)
{
    private const string Defaults = "Quorleans with .NET's defaults";

    private static readonly Variant[] Variants =
    [
        new("TieredPGO=false", RuntimeSettings.NoProfiles, []),
        new("CallCountThreshold=1000", RuntimeSettings.LateRecompilation, []),
        new("UnfairSemaphoreSpinLimit=0", RuntimeSettings.NoSpinning, []),
        new("SpareThreads=0", RuntimeSettings.None, ["--Orleans:Quorleans:SpareThreads=0"]),
        new("the template's settings", RuntimeSettings.Template, [], WritesTarget: 0.85),
    ];

    private TimeSpan FirstSeconds => TimeSpan.FromSeconds(Math.Min(40, turns.WarmUp.TotalSeconds));

    public async Task MeasureAsync()
    {
        await using Stage stage = new(setup, cancellationToken) { RuntimeSettings = RuntimeSettings.None };
        List<Started> peers = [];
        foreach (string store in setup.Stores)
        {
            Deployment peer = await stage.StartAsync(store);
            peers.Add(await WarmAsync(store == Store.Quorleans ? peer with { Name = Defaults } : peer));
        }

        foreach (Variant variant in Variants.Where(variant => turns.Wants(variant.Name)))
            await turns.TryAsync(variant.Name, () => CompareAsync(variant, peers));
    }

    private async Task CompareAsync(Variant variant, List<Started> peers)
    {
        await using Stage stage = new(setup, cancellationToken) { RuntimeSettings = variant.Settings };
        Started[] started = [await WarmAsync(await stage.StartAsync(Store.Quorleans, variant.Features)), .. peers];
        Figure first = new($"{variant.Name}: writes in the first {FirstSeconds.TotalSeconds:F0} s");
        turns.Figures.Add(first, started.Select(static one => (one.Deployment.Name, (double[])[one.FirstRate])));

        Deployment[] all = [.. started.Select(static one => one.Deployment)];
        await CompareRowAsync("warm writes, 64 callers", Work.Write, Deployment.Callers, variant.WritesTarget);
        await CompareRowAsync("writes, one caller", Work.Write, 1);
        await CompareRowAsync("reads, one caller", Work.Read, 1);
        await CompareIdleAsync(variant, all);

        Task CompareRowAsync(string row, Work work, int callers, double? target = null) =>
            turns.CompareAsync(new Figure($"{variant.Name}: {row}", target), all.Select(one => one.With(work, callers)));
    }

    private async Task CompareIdleAsync(Variant variant, Deployment[] all)
    {
        // After a load, the JIT compiler and the checkpoints go on for a while.
        await Task.Delay(turns.WarmUp / 3, cancellationToken);
        TimeSpan time = turns.Slice * turns.Rounds;
        turns.Figures.Add(new Figure($"{variant.Name}: idle CPU", Unit: "%"), await Task.WhenAll(all.Select(async one =>
        {
            double before = Usage.CpuSeconds(one.ProcessIds);
            await Task.Delay(time, cancellationToken);
            return (one.Name, (double[])[100 * (Usage.CpuSeconds(one.ProcessIds) - before) / time.TotalSeconds]);
        })));
    }

    private async Task<Started> WarmAsync(Deployment deployment)
    {
        Contender writes = deployment.With(Work.Write);
        Slice first = await writes.RunAsync(FirstSeconds);
        await turns.WarmAsync(writes);
        return new Started(deployment, first.Rate);
    }

    private sealed record Variant(string Name, RuntimeSettings Settings, string[] Features, double? WritesTarget = null);

    private sealed record Started(Deployment Deployment, double FirstRate);
}
