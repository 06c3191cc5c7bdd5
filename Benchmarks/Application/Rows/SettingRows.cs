using Quorleans.Benchmarks.Carts;

namespace Quorleans.Benchmarks.Application;

/// <summary>All runtime settings beside a cluster that lacks one of them, and the template's beside Redis with .NET's defaults.</summary>
internal sealed class SettingRows(Setup setup, Turns turns, CancellationToken cancellationToken)
{
    private static readonly Variant[] Variants =
    [
        new("with spinning", RuntimeSettings.All & ~RuntimeSettings.NoSpinning, []),
        new("with TieredPGO", RuntimeSettings.All & ~RuntimeSettings.NoProfiles, []),
        new("with CallCountThreshold=30", RuntimeSettings.All & ~RuntimeSettings.LateRecompilation, []),
        new("with SpareThreads=0", RuntimeSettings.All, ["--Orleans:Quorleans:SpareThreads=0"]),
    ];

    private TimeSpan FirstSeconds => TimeSpan.FromSeconds(Math.Min(20, turns.WarmUp.TotalSeconds));

    public async Task MeasureAsync()
    {
        await MeasureAsync(RuntimeSettings.All, Variants);
        await MeasureAsync(RuntimeSettings.Template, [new Variant(Store.Redis, RuntimeSettings.None, [], WritesTarget: 0.85)]);
    }

    private async Task MeasureAsync(RuntimeSettings settings, Variant[] others)
    {
        Variant[] wanted = Array.FindAll(others, variant => turns.Wants(variant.Name));
        if (wanted.Length == 0) return;

        await using Stage stage = new(setup, cancellationToken) { RuntimeSettings = settings };
        Started ours = await WarmAsync(await stage.StartAsync(Store.Quorleans));
        foreach (Variant variant in wanted) await turns.TryAsync(variant.Name, () => CompareAsync(variant, ours));
    }

    private async Task CompareAsync(Variant variant, Started ours)
    {
        await using Stage stage = new(setup, cancellationToken) { RuntimeSettings = variant.Settings };
        Started[] started = [ours, await WarmAsync(await stage.StartAsync(variant.Name, variant.Features))];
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
        await Task.Delay(turns.WarmUp / 12, cancellationToken);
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
