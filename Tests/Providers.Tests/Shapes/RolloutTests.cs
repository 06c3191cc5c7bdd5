using System.Diagnostics;

namespace Quorleans.Providers.Tests.Shapes;

/// <summary>
/// Rolls editions of a web application with the template's set-up out and back, one process at a time, while deadlines wait and grains
/// move. Each event then takes effect once, or an operator is told. Each list equals LINQ, or says why not. Each stored member has the
/// value that the application last wrote. QUORLEANS_DEPLOYMENTS_MINUTES adds generated deployments.
/// </summary>
[Slow]
public sealed class RolloutTests(ITestOutputHelper output)
{
    [Fact]
    public async Task Deployments_LoseNoDeadline_AndShortenNoList()
    {
        await using Rollout rollout = new(3, new Random(1), output);
        await rollout.StartAsync();
        await rollout.DeployAsync(rollout.Edition with { Streams = "expiries", Queues = 6, Divisor = 3 }, silos: 3);
        await rollout.CheckBothProvidersAsync();
    }

    [Fact]
    public async Task Growth_AndACanary_ChangeNoStoredMember()
    {
        await using (Rollout first = new(4, new Random(1), output))
        {
            await first.StartAsync();
            await first.DeployAsync(first.Edition with { Unit = "Cents", Note = "Plain" }, silos: 1);
            await first.CheckPricesAsync();
        }

        _ = int.TryParse(Environment.GetEnvironmentVariable("QUORLEANS_DEPLOYMENTS_MINUTES"), out int minutes);
        Stopwatch clock = Stopwatch.StartNew();

        // Six come first, because a slow machine has time for only one cluster.
        for (int nodes = 6; clock.Elapsed.TotalMinutes < minutes; nodes = nodes == 6 ? 3 : nodes + 1)
        {
            Random random = new();
            await using Rollout rollout = new(nodes, random, output);
            await rollout.StartAsync();
            for (int i = 0; i < 24 / nodes && clock.Elapsed.TotalMinutes < minutes; i++)
            {
                Edition next = rollout.Edition.Next(random).Next(random).Next(random);
                await rollout.DeployAsync(next, random.Next(2) == 0 ? nodes : random.Next(1, nodes));
            }

            await rollout.CheckBothProvidersAsync();
        }
    }
}
