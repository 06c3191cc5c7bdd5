using Quorleans.Grains.Raft;
using Quorleans.Hosting;

namespace Quorleans.HostingParts.Tests;

public sealed class StoreDecisionTests
{
    private static readonly string[] Names = ["n1", "n2", "n3", "n4"];
    private static readonly ClusterDescription StoreA = NewStore(), StoreB = NewStore();
    private static readonly Disk[] Disks = Enum.GetValues<Disk>();

    private enum Disk
    {
        Empty,
        DataWithoutDescription,
        OfStoreA,
        OfStoreB,
        Silent,
    }

    [Fact, Slow]
    public void EveryCombination_KeepsTheRules()
    {
        HashSet<Type> seen = [];
        foreach (StoreSettings settings in AllSettings())
        {
            foreach (StoreSurvey survey in AllSurveys(settings))
            {
                StoreDecision decision = StoreDecision.Of(settings, survey);
                seen.Add(decision.GetType());
                if (!IsRight(decision, settings, survey))
                    Assert.Fail($"{decision}\n{settings}\n{string.Join('\n', survey.Reports)}\n{survey}");
            }
        }

        Assert.Equal(5, seen.Count);
    }

    [Theory]
    [InlineData("Alone", 1, 3, true, true)]
    [InlineData("Alone", 1, 3, false, false)]
    [InlineData("Listed", 1, 3, true, true)]
    [InlineData("Listed", 1, 3, false, false)]
    [InlineData("Listed", 3, 5, true, true)]
    [InlineData("Seeded", 1, 3, true, false)]
    [InlineData("Joining", 1, 3, true, false)]
    public void WouldCreate_FollowsTheSettings(string source, int founders, int nodes, bool mayCreate, bool expected) => Assert.Equal(
        expected,
        StoreDecision.WouldCreate(new(Enum.Parse<PeerDiscovery>(source), "n1", Names[..founders], nodes) { MayCreateStore = mayCreate }));

    [Fact]
    public void Wait_NamesTheSilentFounder_AndTheOptionThatForbidsAStore()
    {
        StoreSettings settings = new(PeerDiscovery.Listed, "n1", Names[..3], 3);
        StoreSurvey survey = Survey([Disk.Empty, Disk.Empty, Disk.Silent]);
        Assert.StartsWith("for n3 at host (down), to create", ReasonOf(settings), StringComparison.Ordinal);
        Assert.Contains("MayCreateStore is false", ReasonOf(settings with { MayCreateStore = false }), StringComparison.Ordinal);

        string ReasonOf(StoreSettings one) => Assert.IsType<StoreDecision.Wait>(StoreDecision.Of(one, survey)).Reason;
    }

    // States the conditions of each result, where the function has an order of cases.
    private static bool IsRight(StoreDecision decision, StoreSettings settings, StoreSurvey survey)
    {
        ClusterDescription? own = survey.Reports.Single(report => report.Node == settings.Self).Description;
        HashSet<ClusterDescription> stores = [.. survey.Reports.Select(static report => report.Description).OfType<ClusterDescription>()];
        if (survey.Beacons.Any(call => call.To == settings.Self)) stores.Add(StoreA);
        bool isMisplaced = settings.Nodes == 1 && survey.Beacons.Any(static call => call.To == "n9");
        bool findsNothing = stores.Count == 0 && !isMisplaced;
        bool allRespond = !settings.Founders.Any(survey.Silent.ContainsKey);
        bool hasOrphan = survey.Reports.Any(static report => report.Data is not null);
        bool knowsCluster = settings.Discovery switch
        {
            PeerDiscovery.Joining => true,
            PeerDiscovery.Alone => settings.Nodes > 1,
            PeerDiscovery.Seeded => settings.Nodes > 1 && settings.Founders.Count == 1,
            _ => false,
        };
        bool isCreator = findsNothing && allRespond && !hasOrphan && settings is { MayCreateStore: true, Self: "n1" } && !knowsCluster;
        bool listens = settings is { Founders.Count: 1, HasTls: true } && survey.Listened == TimeSpan.Zero;
        bool isUnreachable = settings is { MayCreateStore: false, Nodes: 1, HasTls: false, Discovery: not PeerDiscovery.Joining };
        bool isHopeless = !findsNothing || (allRespond && hasOrphan) || isUnreachable || (isCreator && settings.Insecurity is not null);
        return decision switch
        {
            _ when own is not null => decision == new StoreDecision.Open(own),
            _ when stores.Count == 1 && !isMisplaced => decision == new StoreDecision.Join(stores.Single()),
            StoreDecision.Create => isCreator && !listens && !isHopeless,
            StoreDecision.Wait => !isHopeless && (!isCreator || listens),
            StoreDecision.Refuse => isHopeless,
            _ => false,
        };
    }

    private static IEnumerable<StoreSettings> AllSettings() =>
        from discovery in (PeerDiscovery[])[PeerDiscovery.Listed, PeerDiscovery.Seeded, PeerDiscovery.Joining, PeerDiscovery.Alone]
        from size in ((int Founders, int Nodes)[])[(1, 1), (1, 2), (2, 2), (3, 3), (3, 4)]
        from self in Names.Take(size.Nodes).Where(static name => name != "n3")
        from flags in Enumerable.Range(0, 8)
        select new StoreSettings(discovery, self, Names[..size.Founders], size.Nodes)
        {
            MayCreateStore = (flags & 1) != 0, HasTls = (flags & 2) != 0, Insecurity = (flags & 4) != 0 ? "no TLS" : null,
        };

    private static IEnumerable<StoreSurvey> AllSurveys(StoreSettings settings) =>
        from disks in Combine(settings.Nodes)
        let survey = Survey(disks)
        where !survey.Silent.ContainsKey(settings.Self)
        from receivers in (string[][])[[], [settings.Self], ["n9"], ["", settings.Self, "n9"]]
        from listened in (TimeSpan[])[TimeSpan.Zero, StoreDecision.BeaconWait]
        select survey with
        {
            Listened = listened,
            Beacons = [.. receivers.Select(static to => new Beacon(to, new("n8", "host", 0, 0, 0, 1), StoreA, new([], [], []), false))],
        };

    private static IEnumerable<Disk[]> Combine(int count) =>
        count == 0 ? [[]] : Combine(count - 1).SelectMany(static _ => Disks, static (first, last) => (Disk[])[.. first, last]);

    private static StoreSurvey Survey(Disk[] disks) => new(
        [
            .. disks.Zip(Names).Where(static node => node.First != Disk.Silent).Select(static node => new BootstrapReport(
                node.Second, null, null, node.First == Disk.OfStoreA ? StoreA : node.First == Disk.OfStoreB ? StoreB : null,
                node.First == Disk.DataWithoutDescription ? "1.log" : null)),
        ],
        disks.Zip(Names).Where(static node => node.First == Disk.Silent)
            .ToDictionary(static node => node.Second, static _ => "host (down)"));

    private static ClusterDescription NewStore() => new() { ClusterId = Guid.NewGuid(), Nodes = [] };
}
