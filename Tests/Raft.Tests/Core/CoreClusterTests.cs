using System.Globalization;
using Quorleans.Tests.Shared;
using Xunit;

namespace Quorleans.Raft.Tests;

/// <summary>
/// Random runs of whole clusters. <c>QUORLEANS_CORE_SEEDS</c> sets how many seeds, <c>QUORLEANS_CORE_FIRST_SEED</c> where they begin; a failing seed
/// prints itself with its last events and replays with these two (SEEDS=1). Even seeds use the adaptive election timeout, and with
/// <c>QUORLEANS_CORE_ADAPTIVE=1</c> all seeds do.
/// </summary>
public sealed class CoreClusterTests
{
    private const int EventsPerRun = 4000;

    // The configured election timeout on the slowest clock, in milliseconds.
    private const int TimeoutMs = 10 * 12;
    private static readonly bool AreAllAdaptive = Setting("QUORLEANS_CORE_ADAPTIVE", 0) == 1;

    [Fact]
    public void PropertiesHoldAndProgressResumes_UnderRandomFaults()
    {
        int seeds = Setting("QUORLEANS_CORE_SEEDS", Depth.Of(3000));
        int first = Setting("QUORLEANS_CORE_FIRST_SEED", 1);
        long committed = 0;
        long reads = 0;
        long leaders = 0;
        long changes = 0;
        long removed = 0;
        long lengthened = 0;
        long starved = 0;
        for (int seed = first; seed < first + seeds; seed++)
        {
            CoreCluster cluster = RunSeed((ulong)seed);
            committed += cluster.Checker.Committed.Value;
            reads += cluster.Checker.ReadsConfirmed;
            leaders += cluster.Checker.Leaders;
            changes += cluster.Changes;
            removed += cluster.Removed;
            if (cluster.PeakMultiplier > 1) lengthened++;
            if (cluster.PeakMultiplier > 8) starved++;
        }

        TestContext.Current.TestOutputHelper?.WriteLine($"{seeds} seeds: {committed} entries committed, {reads} reads confirmed, {leaders} terms with a leader, {changes} configurations, {removed} members gone");
        TestContext.Current.TestOutputHelper?.WriteLine($"{lengthened} seeds lengthened a timeout, and {starved} had a starved member");
        // A schedule so rough that nothing happens proves nothing.
        Assert.True(committed > 20L * seeds, $"Only {committed} entries were committed in {seeds} seeds.");
        Assert.True(reads > 5L * seeds, $"Only {reads} reads were confirmed in {seeds} seeds.");
        Assert.True(leaders > 2L * seeds, $"Only {leaders} leaders were elected in {seeds} seeds.");
        Assert.True(changes > seeds, $"Only {changes} configurations were begun in {seeds} seeds.");
        Assert.True(2 * removed > seeds, $"Only {removed} members were removed in {seeds} seeds.");
        Assert.True(lengthened >= seeds / 10, $"Only {lengthened} of {seeds} seeds lengthened a timeout.");
        Assert.True(starved >= seeds / 100, $"Only {starved} of {seeds} seeds had a starved member.");
    }

    [Fact]
    public void SameSeedGivesTheSameEvents_WhenRunTwice()
    {
        for (ulong seed = 1; seed <= 5; seed++) Assert.Equal(RunSeed(seed).TraceDigest, RunSeed(seed).TraceDigest);
    }

    private static CoreCluster RunSeed(ulong seed)
    {
        try
        {
            return Run(seed, trace: null);
        }
        catch (Exception first)
        {
            List<string> trace = [];
            try
            {
                Run(seed, trace);
            }
            catch (Exception again) when (again.Message == first.Message) { }

            string last = string.Join('\n', trace.Skip(Math.Max(0, trace.Count - Setting("QUORLEANS_CORE_TRACE", 60))));
            string replay = $"QUORLEANS_CORE_SEEDS=1 QUORLEANS_CORE_FIRST_SEED={seed}";
            if (AreAllAdaptive) replay += " QUORLEANS_CORE_ADAPTIVE=1";
            throw new InvariantViolationException($"Seed {seed} ({replay}): {first.Message}\n{last}", first);
        }
    }

    private static CoreCluster Run(ulong seed, List<string>? trace)
    {
        CoreCluster cluster = new(seed, isAdaptive: AreAllAdaptive || seed % 2 == 0, trace: trace);
        while (cluster.Events < EventsPerRun) cluster.RunOne();
        cluster.Heal();
        long bound = 40 * TimeoutMs;
        RunUntil(cluster, bound, "a leader that everybody follows, in a configuration that is not joint", () =>
            cluster.Leader is { } leader && leader.Core.Membership is { IsJoint: false } now && now.Index <= leader.Core.Commit
            && Current(cluster).All(m => m.Core.Leader == leader.Id));
        RunUntil(cluster, bound, "who was removed to know it", () => cluster.Members.All(m => m.Retired || cluster.Checker.Membership.IsMember(m.Id) || HasNobodyToAsk(cluster, m)));
        ProposeResult target = default;
        long backlog = cluster.Checker.Committed.Value - Current(cluster).Min(static member => member.Core.Log.LastIndex.Value);
        long catchUp = cluster.HasSmallestMessages ? Math.Max(0, backlog) * cluster.LongestRoundTrip : 0;
        RunUntil(cluster, bound + catchUp, "everybody to apply a proposal", () =>
        {
            // Taken by a leader that is deposed at once, it can still be lost: then it is made again.
            if (cluster.Leader is not { } leader) return false;
            if (!leader.Core.Log.TryTermAt(target.Index, out Term term) || term != target.Term || target.Status != ProposeStatus.Accepted || target.Term == Term.Zero)
                target = cluster.Propose(leader);
            return target.Term > Term.Zero && Current(cluster).All(m => m.Machine.Applied >= target.Index);
        });
        foreach (CoreMember member in Current(cluster))
        {
            int confirmed = cluster.Checker.ReadsConfirmed;
            long next = cluster.Now;
            RunUntil(cluster, bound, $"member {member.Id} to confirm a read", () =>
            {
                if (cluster.Now >= next) (next, _) = (cluster.Now + 400, cluster.Read(member));
                return cluster.Checker.ReadsConfirmed > confirmed;
            });
        }

        AwaitCalm(cluster);
        return cluster;
    }

    // A starved member needs 216 configured timeouts without a silence, and the others need 72. A delayed message of an old leader can
    // still end a silence after the faults, and a leader notices the end of a silence at its next check of the quorum, one timeout later.
    private static void AwaitCalm(CoreCluster cluster)
    {
        int calmTimeouts = cluster.Members.Any(static member => member.LacksCpu) ? 216 : 72;
        long end = Math.Max(cluster.Now, cluster.LastDelayedEventAt) + ((1 + calmTimeouts) * TimeoutMs);
        while (cluster.SilenceMultiplier > 1)
        {
            if (cluster.Now > end) Assert.Fail($"A calm cluster still multiplies its election timeout by {cluster.SilenceMultiplier}.");
            cluster.RunOne();
        }
    }

    /// <summary>All members that it knew were removed during its absence. It remains alone and disturbs nobody.</summary>
    private static bool HasNobodyToAsk(CoreCluster cluster, CoreMember member) =>
        member.Core.Membership.All().All(known => known.Id == member.Id || !cluster.Checker.Membership.IsMember(known.Id));

    private static List<CoreMember> Current(CoreCluster cluster) => [.. cluster.Members.Where(m => cluster.Checker.Membership.IsMember(m.Id))];

    // The bound stands for a number of election timeouts. So while a member has lengthened its timeout, time counts for that much less.
    private static void RunUntil(CoreCluster cluster, long bound, string what, Func<bool> condition)
    {
        double waited = 0;
        while (!condition())
        {
            if (waited >= bound) Assert.Fail($"Waited {bound} ms for {what}: {string.Join("; ", cluster.Members.Select(Describe))}");
            (long before, double multiplier) = (cluster.Now, cluster.SilenceMultiplier);
            cluster.RunOne();
            waited += (cluster.Now - before) / multiplier;
        }
    }

    private static string Describe(CoreMember m) =>
        $"{m.Id} {m.Core.Role} term={m.Core.Term} leader={m.Core.Leader} log={m.Core.Log.BaseIndex}..{m.Core.Log.LastIndex} commit={m.Core.Commit} applied={m.Core.Applied}"
        + $" config={m.Core.Membership.Index}:{Ids(m.Core.Membership.Voters)}/{Ids(m.Core.Membership.Outgoing)}/{Ids(m.Core.Membership.Learners)}{(m.Retired ? " retired" : "")}";

    private static string Ids(IEnumerable<Member> members) => string.Join(',', members.Select(member => member.Id));

    private static int Setting(string name, int otherwise) =>
        int.TryParse(Environment.GetEnvironmentVariable(name), NumberStyles.None, CultureInfo.InvariantCulture, out int value) ? value : otherwise;
}
