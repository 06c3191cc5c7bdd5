using System.Globalization;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Quorleans.GrainInterfaces;
using Quorleans.Grains.Raft;
using Quorleans.Grains.Sharding;
using Quorleans.KeyValue;
using Quorleans.Raft;

namespace Quorleans.Hosting;

/// <summary>Compares the content of all replicas once a day, on the node that leads the shard controller, and raises an alarm if they differ. As long as they do, it looks every ten minutes.</summary>
internal static partial class ReplicaCheck
{
    /// <summary>The name of its loop.</summary>
    public const string Name = "the comparison of replicas";

    private const int Looks = 30;
    private static readonly TimeSpan First = TimeSpan.FromMinutes(10), Again = TimeSpan.FromHours(1), Interval = TimeSpan.FromDays(1), Pause = TimeSpan.FromSeconds(1), CallTimeout = TimeSpan.FromSeconds(5);

    /// <summary>Creates the loop of a silo with a node.</summary>
    /// <param name="silo">The services of a silo that is up.</param>
    /// <param name="time">The clock.</param>
    /// <param name="logger">Receives the differences, because an application may have no status page.</param>
    public static BackgroundLoop Create(IServiceProvider silo, TimeProvider time, ILogger logger)
    {
        NodeService node = silo.GetRequiredService<NodeService>();
        // A comparison waits for each replica that does not answer.
        return new(Name, StepAsync, time, logger) { FirstPause = First, RetryPause = First, HasLongSteps = true };

        async Task<TimeSpan> StepAsync(CancellationToken cancellationToken)
        {
            bool leads = node.Raft is { } raft && await raft.GetStateAsync(GroupNames.Controller).ConfigureAwait(false) is { Role: RaftRole.Leader };
            // Otherwise an earlier leader's alarm would never end.
            node.Findings = leads ? await CompareAsync(silo, time, cancellationToken).ConfigureAwait(false) : [];
            foreach (string finding in node.Findings) LogDifference(logger, finding);
            return PauseAfter(leads, node.Findings.Count);
        }
    }

    /// <summary>How long to wait after a comparison. After a repair, the alarm ends with the next one.</summary>
    internal static TimeSpan PauseAfter(bool leads, int findings) => !leads ? Again : findings > 0 ? First : Interval;

    /// <summary>The nodes whose replicas have applied all that was committed at the look before. Others may differ until they have.</summary>
    /// <param name="replicas">The replicas of a group.</param>
    /// <param name="committed">The leader's commit index then. A follower always learns the newest one a little later.</param>
    internal static IReadOnlyList<string> CaughtUp(IEnumerable<ReplicaStatus> replicas, long committed) => [.. replicas.Where(replica => replica.AppliedIndex >= committed).Select(static replica => replica.Node)];

    /// <summary>Compares all replicas now. Takes half a minute.</summary>
    /// <returns>The shards that differ, each in a sentence.</returns>
    public static async Task<IReadOnlyList<string>> CompareAsync(IServiceProvider silo, TimeProvider time, CancellationToken cancellationToken)
    {
        ShardingService sharding = silo.GetRequiredService<ShardingService>();
        DigestComparison comparison = new();
        Dictionary<string, long> committed = [];
        for (int look = 0; look < Looks; look++)
        {
            if ((await sharding.Link.GetMapAsync(sharding.Map, cancellationToken).ConfigureAwait(false))?.Map is { } map)
            {
                foreach (GroupPlace group in map.Groups)
                {
                    string name = GroupNames.Of(group.Gid);
                    ReplicaStatus?[] responses = await Task.WhenAll(group.Nodes.Select(node =>
                        AskAsync(silo, name, node.Name, static replica => replica.GetState(), cancellationToken))).ConfigureAwait(false);
                    ReplicaStatus[] states = [.. responses.OfType<ReplicaStatus>()];
                    bool isKnown = committed.TryGetValue(name, out long before);
                    if (ReplicaStatus.FindLeader(states) is { } leader) committed[name] = leader.CommitIndex;
                    if (!isKnown) continue;
                    (string Node, ShardReport[]? Shards)[] replicas = await Task.WhenAll(CaughtUp(states, before)
                        .Select(async node =>
                            (node, await AskAsync(silo, name, node, static replica => replica.GetShards(), cancellationToken)
                            .ConfigureAwait(false)))).ConfigureAwait(false);
                    comparison.Add(name, [.. replicas.Where(static replica => replica.Shards is { Length: > 0 }).Select(static replica => (replica.Node, replica.Shards!))]);
                }
            }

            await Task.Delay(Pause, time, cancellationToken).ConfigureAwait(false);
        }

        return comparison.Differences;
    }

    private static async Task<T?> AskAsync<T>(
        IServiceProvider silo, string group, string node, Func<IRaftReplicaGrain, Task<T>> ask, CancellationToken cancellationToken)
        where T : class
    {
        try
        {
            IRaftReplicaGrain replica = NodeCalls.Reach<IRaftReplicaGrain>(silo, node, $"{group}/{node}");
            return await ask(replica).WaitAsync(CallTimeout, cancellationToken).ConfigureAwait(false);
        }
        catch (Exception e) when (!cancellationToken.IsCancellationRequested && e is not OutOfMemoryException)
        {
            // Other alarms report a replica that does not answer.
            return null;
        }
    }

    [LoggerMessage(9353, LogLevel.Error, "{Finding} Keep the data directories for analysis. 'quorleans doctor' names the repair.")]
    private static partial void LogDifference(ILogger logger, string finding);
}

/// <summary>
/// Compares digests that replicas report at slightly different moments. While a shard is written its digests differ all the time. So a difference is real only if it stays the same over several
/// comparisons while neither replica changes.
/// </summary>
internal sealed class DigestComparison
{
    /// <summary>The number of equal comparisons in a row that make a difference real.</summary>
    public const int Enough = 10;

    private readonly Dictionary<(string Group, int Shard), (string Seen, int Times)> _differences = [];

    /// <summary>The real differences, each in a sentence.</summary>
    public IReadOnlyList<string> Differences =>
    [
        .. _differences.Where(static difference => difference.Value.Times >= Enough).OrderBy(static difference => difference.Key)
            .Select(static difference => string.Create(CultureInfo.InvariantCulture, $"Shard {difference.Key.Shard} of {difference.Key.Group} is not the same on all replicas ({difference.Value.Seen}).")),
    ];

    /// <summary>Adds what the replicas of a group reported at the same time. A single replica says nothing about a difference.</summary>
    public void Add(string group, IReadOnlyList<(string Node, ShardReport[] Shards)> replicas)
    {
        if (replicas.Count < 2) return;
        foreach (IGrouping<int, (string Node, ShardReport Report)> shard in replicas.SelectMany(static replica => replica.Shards.Select(report => (replica.Node, Report: report))).GroupBy(static one => one.Report.Shard))
        {
            (string, int) key = (group, shard.Key);
            if (shard.Select(static one => one.Report.Digest).Distinct().Count() < 2)
            {
                _differences.Remove(key);
                continue;
            }

            string seen = string.Join(", ", shard.Select(static one => $"{one.Node} {one.Report.Digest[..Math.Min(8, one.Report.Digest.Length)]}"));
            _differences[key] = _differences.TryGetValue(key, out (string Seen, int Times) before) && before.Seen == seen ? (seen, before.Times + 1) : (seen, 1);
        }
    }
}
