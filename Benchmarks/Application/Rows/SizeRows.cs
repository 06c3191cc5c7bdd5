using Quorleans.Benchmarks.Carts;

namespace Quorleans.Benchmarks.Application;

/// <summary>Writes of states of several sizes: beside an earlier version, and with small changes beside the databases.</summary>
internal sealed class SizeRows(Setup setup, Turns turns, CancellationToken cancellationToken)
{
    // The size of a line in Quorleans' JSON. More callers with the largest states would only wait, until Redis' client gives up.
    private const int LineBytes = 185, CallersOfLargest = 6;
    private const double BaselineTarget = 0.95;

    private static readonly Size[] Sizes =
    [
        new(Group.Small, "4 kB", 4_000, Deployment.Callers, null),
        new(Group.Medium, "40 kB", 40_000, Deployment.Callers, 3, (3, 15)),
        new(Group.Large, "2 MB", 2_000_000, CallersOfLargest, 3),
    ];

    private static readonly (string Name, Work Work)[] Changes =
        [("a changed member", Work.Write), ("an appended line", Work.AppendLine), ("a removed first line", Work.RemoveFirstLine)];

    public async Task MeasureAsync()
    {
        await using Stage stage = new(setup, cancellationToken);
        List<Deployment> all = [];
        // The earlier version comes first, while ours has had no more load than it gets.
        if (setup.Wants(Group.Baseline)) await turns.TryAsync(Group.Baseline, () => CompareVersionsAsync(stage, all));
        Size[] sizes = Array.FindAll(Sizes, size => setup.Wants(size.Group));
        if (sizes.Length == 0) return;
        foreach (string store in setup.Stores.Except([.. all.Select(static one => one.Name)])) all.Add(await StartAsync(stage, store));
        await turns.CompareAsync(new Figure("writes of 5 lines, 64 callers"), all.Select(static one => one.With(Work.Write)));
        foreach (Size size in sizes)
        {
            foreach ((string change, Work work) in Changes)
            {
                Figure figure = new(size.Title(change), size.Target) { Kilobytes = size.Kilobytes };
                await turns.CompareAsync(figure, all.Select(one => one.With(size.Load(work))));
            }
        }
    }

    private async Task CompareVersionsAsync(Stage stage, List<Deployment> all)
    {
        (string version, string program) = await setup.BuildBaselineAsync();
        await using Stage earlier = new(setup, cancellationToken);
        all.Add(await StartAsync(stage, Store.Quorleans));
        Deployment[] both = [all[0], await StartAsync(earlier, version, program)];
        await CompareAsync("writes of 5 lines, 64 callers", new Load(Work.Write, Deployment.Callers));
        foreach (Size size in Sizes) await CompareAsync(size.Title("all lines replaced"), size.Load(Work.ReplaceLines));

        Task CompareAsync(string title, Load load) =>
            turns.CompareAsync(new Figure(title, BaselineTarget, version), both.Select(one => one.With(load)));
    }

    private async Task<Deployment> StartAsync(Stage stage, string store, string? program = null)
    {
        Deployment started = await stage.StartAsync(store, program: program);
        await turns.WarmAsync(started.With(Work.Write));
        return started;
    }

    private sealed record Size(string Group, string Name, int Bytes, int Callers, double? Target, (double, double)? Kilobytes = null)
    {
        public string Title(string change) => $"writes of {Name}, {change}, {Callers} callers";

        public Load Load(Work work) => new(work, Callers, Lines: Bytes / LineBytes);
    }
}
