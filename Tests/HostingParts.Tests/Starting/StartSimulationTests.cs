using Quorleans.Hosting;

namespace Quorleans.HostingParts.Tests;

public sealed class StartSimulationTests
{
    private const int Seeds = 300;

    [Theory, Slow]
    [InlineData("three listed hosts", false)]
    [InlineData("three listed hosts", true)]
    [InlineData("five hosts that create no store", true)]
    [InlineData("Join on all", true)]
    [InlineData("a first process that creates no store", true)]
    public void SettingsOfTheManual_NeverGiveTwoStores(string name, bool beginsWithStore)
    {
        StartSimulation[] runs = [.. Prepare(name, beginsWithStore)];
        foreach ((int seed, StartSimulation run) in runs.Index()) Assert.True(run.NeverHasTwoStores(), $"Seed {seed} has two stores.");
        Assert.InRange(runs.Count(static run => run.Created > 0 && run.Returns > 0), Seeds / 4, Seeds);
    }

    // This also shows that the simulation can fail.
    [Theory]
    [InlineData("a first process without Join", true)]
    [InlineData("one founder among three listed hosts", false)]
    [InlineData("five hosts", false)]
    public void SettingsThatRaiseTheAlarm_CanGiveTwoStores(string name, bool beginsWithStore)
    {
        Assert.True(StoreDecision.WouldCreate(SettingsOf(name)[0]));
        Assert.Contains(Prepare(name, beginsWithStore), static run => !run.NeverHasTwoStores());
    }

    private static IEnumerable<StartSimulation> Prepare(string name, bool beginsWithStore) =>
        Enumerable.Range(0, Seeds).Select(seed => new StartSimulation(seed, SettingsOf(name), beginsWithStore));

    private static StoreSettings[] SettingsOf(string name) => name switch
    {
        "three listed hosts" => All(PeerDiscovery.Listed, founders: 3, nodes: 3),
        "five hosts" => All(PeerDiscovery.Listed, founders: 3, nodes: 5),
        "five hosts that create no store" => [.. SettingsOf("five hosts").Select(static one => one with { MayCreateStore = false })],
        "one founder among three listed hosts" => All(PeerDiscovery.Listed, founders: 1, nodes: 3),
        "Join on all" => All(PeerDiscovery.Joining, founders: 1, nodes: 3),
        "a first process without Join" => [.. All(PeerDiscovery.Alone, founders: 1, nodes: 1), .. SettingsOf("Join on all")[1..]],
        _ => [.. SettingsOf("a first process without Join").Select(static one => one with { MayCreateStore = false })],
    };

    private static StoreSettings[] All(PeerDiscovery discovery, int founders, int nodes)
    {
        string[] names = ["n1", "n2", "n3", "n4", "n5"];
        return [.. names[..nodes].Select(node => new StoreSettings(discovery, node, names[..founders], nodes) { HasTls = true })];
    }
}
