using System.ComponentModel;
using System.Globalization;
using System.Text.Json.Serialization;
using Quorleans.GrainInterfaces;
using Quorleans.KeyValue;

namespace Quorleans.Hosting;

/// <summary>
/// A problem that an operator should look at. docs/monitoring.md and docs/checklist.md explain each <paramref name="Kind"/>.
/// </summary>
/// <param name="Kind">The kind of problem, such as <c>disk-space</c>.</param>
/// <param name="IsSerious">Whether requests fail or data may be lost now; otherwise this is about to happen.</param>
/// <param name="Text">The problem and the affected part, in a sentence.</param>
/// <param name="Action">The recommended action.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record ClusterAlarm(string Kind, bool IsSerious, string Text, string Action)
{
    private const long LeastFreeBytes = 1L << 30, LeastFiles = 4096;
    private const double LeastFreeShare = 0.1;

    /// <summary>Creates an alarm from a row of <see cref="AlarmKinds"/>. The product creates all its alarms this way.</summary>
    internal ClusterAlarm(AlarmKind kind, bool isSerious, string text, string action)
        : this(kind.Name, isSerious, text, action)
    {
    }

    /// <summary>The node that has the problem; null if it is not about one node, and from earlier programs.</summary>
    [JsonInclude, JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    internal string? Node { get; init; }

    /// <summary>The group that has the problem; null if it is not about one group, and from earlier programs.</summary>
    [JsonInclude, JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    internal string? Group { get; init; }

    /// <summary>
    /// Keys and errors that may quote stored data; null if there are none. <see cref="Text"/> must have none, because the status page
    /// and the events show it.
    /// </summary>
    [JsonInclude, JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    internal string? UserData { get; init; }

    /// <summary>The text for the CLI, whose user may read the store.</summary>
    internal string TextWithUserData => UserData is null ? Text : $"{Text.TrimEnd('.')}: {UserData}";

    /// <summary>Finds the problems in an overview.</summary>
    /// <param name="overview">The overview; its alarms are not read.</param>
    /// <returns>The alarms, the serious ones first.</returns>
    public static IReadOnlyList<ClusterAlarm> Find(ClusterOverview overview)
    {
        ArgumentNullException.ThrowIfNull(overview);
        List<ClusterAlarm> alarms = [];
        // A node that is starting cannot judge the others.
        if (overview.Nodes.FirstOrDefault(node => node.Name == overview.Node) is { Details: null } self && overview.Groups.Count == 0)
        {
            alarms.Add(new ClusterAlarm(AlarmKinds.NodeDown, true, DescribeDown(self), "Ask another node for the cluster's state."));
            return [alarms[0].WithoutTrace() with { Node = self.Name }];
        }

        foreach (NodeOverview node in overview.Nodes)
        {
            List<ClusterAlarm> own = [];
            Look(node, overview, own);
            alarms.AddRange(own.Select(alarm => alarm with { Node = node.Name }));
        }

        alarms.AddRange(ClockAlarms.Find(overview));
        alarms.AddRange(GroupAlarms.Find(overview));
        if (overview.Autopilot?.MissingSpace is { } missing)
            alarms.Add(new ClusterAlarm(AlarmKinds.DisksFilling, false, missing, "Enlarge these disks, add nodes, or delete keys."));
        if (BackupAlarms.Find(overview) is { } backup) alarms.Add(backup);
        if (ArchiveAlarms.Find(overview) is { } archive) alarms.Add(archive);
        if (overview.Groups.Count == 0 && overview.Nodes.All(static node => node.State != nameof(NodeState.Running)))
            alarms.Add(new ClusterAlarm(AlarmKinds.NoLeader, true, "No node is up, so no group has a leader.", "Bring a majority up."));
        if (overview.Shards == 0)
            alarms.Add(new ClusterAlarm(AlarmKinds.NoController, true,
                "The shard controller does not answer, so no shard can move, and clients without the shard map cannot find groups.",
                $"Bring a majority of the nodes of {GroupNames.Controller} up."));
        return [.. alarms.Select(static alarm => alarm.WithoutTrace()).OrderByDescending(static alarm => alarm.IsSerious)];
    }

    /// <summary>Whether the alarm is of a kind.</summary>
    internal bool Is(AlarmKind kind) => Kind == kind.Name;

    /// <summary>The same alarm without the stack trace of an error that it quotes.</summary>
    internal ClusterAlarm WithoutTrace() =>
        this with { Text = ErrorText.WithoutTrace(Text), UserData = UserData is null ? null : ErrorText.WithoutTrace(UserData) };

    /// <summary>Whether a node has less than 1 GiB free, and less than a tenth of its disk.</summary>
    internal static bool LacksDiskSpace(NodeDetails node) =>
        node is { DiskFreeBytes: >= 0 and var free, DiskBytes: > 0 } && free < DiskReserveOf(node);

    internal static long DiskReserveOf(NodeDetails node) => Math.Min(LeastFreeBytes, (long)(node.DiskBytes * LeastFreeShare));

    private static void Look(NodeOverview node, ClusterOverview overview, List<ClusterAlarm> alarms)
    {
        if (node.State != nameof(NodeState.Running))
            alarms.Add(new ClusterAlarm(AlarmKinds.NodeDown, false, DescribeDown(node), "Start it, or replace the machine."));
        if (node.Details is not { } details) return;
        if (details.Problem is { } problem)
            alarms.Add(new ClusterAlarm(AlarmKinds.NodeFailed, true, $"Node {node.Name} serves nothing: {problem}",
                "Look at its disk, then start it again or replace it."));
        if (LacksDiskSpace(details) && details.DiskFreeBytes is var free)
            alarms.Add(new ClusterAlarm(AlarmKinds.DiskSpace, free < LeastFreeBytes / 10,
                Say($"Node {node.Name} has {free >> 20} MiB left on the disk of {details.DataDirectory}."),
                "Delete keys or other files, or give the node a larger disk."));
        if (details.SecondStoreRisk is { } risk)
            alarms.Add(new ClusterAlarm(AlarmKinds.SecondStore, false, risk, "Change the setting, and restart that process."));
        if (MemoryAlarm.Of(details) is { } memory) alarms.Add(memory);
        if (OverloadAlarm.Of(details, overview) is { } overload) alarms.Add(overload);
        foreach (string finding in details.Findings)
            alarms.Add(new ClusterAlarm(AlarmKinds.ReplicasDiffer, true, finding,
                "Keep the data directories for analysis. Then replace the replica that differs from the others: "
                + "remove-replica GROUP NODE, then add-replica GROUP NODE"));
        foreach (string loop in details.StalledLoops ?? [])
            alarms.Add(new ClusterAlarm(AlarmKinds.LoopStalled, false, $"On node {node.Name}, {loop}.",
                "Read its log, then restart the process."));
        alarms.AddRange(SpeedAlarms.Find(node.Name, details, overview));
        alarms.AddRange(SecurityAlarms.Find(node, overview));
        if (details.FileLimit is >= 0 and < LeastFiles)
            alarms.Add(new ClusterAlarm(AlarmKinds.FileLimit, false,
                Say($"Node {node.Name} may open {details.FileLimit} files and connections."),
                    Say($"Raise the limit to {LeastFiles} or more (ulimit -n, LimitNOFILE).")));
    }

    private static string DescribeDown(NodeOverview node) =>
        $"Node {node.Name} is not up ({node.State}{(node.Detail is null ? "" : $": {node.Detail.TrimEnd('.')}")}).";

    private static string Say(FormattableString text) => text.ToString(CultureInfo.InvariantCulture);
}
