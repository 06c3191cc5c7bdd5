using Quorleans.KeyValue;
using static System.FormattableString;

namespace Quorleans.Hosting;

/// <summary>Sorts alarms into causes and their effects. A fault spreads from a node to its replicas, and on to their groups.</summary>
internal static class AlarmFolding
{
    /// <summary>Returns the causes: those of an outage, then other serious ones, then the rest.</summary>
    public static VerdictCause[] Fold(ClusterOverview overview)
    {
        List<VerdictCause> causes = [];
        if (DescribeSilentNodes(overview) is { } silent) causes.Add(silent);
        foreach (ClusterAlarm alarm in overview.Alarms.OrderBy(static alarm => ScopeOf(alarm.Kind, alarm.IsSerious)))
        {
            int at = causes.FindIndex(cause => Explains(cause, alarm, overview));
            if (at < 0) causes.Add(AsCause(alarm));
            else causes[at] = WithEffect(causes[at], alarm);
        }

        return [.. causes.OrderByDescending(StopsAGroup).ThenByDescending(static cause => cause.IsSerious)];
    }

    private static VerdictCause AsCause(ClusterAlarm alarm) =>
        new(alarm.Kind, alarm.IsSerious, alarm.Text, alarm.Action, SinceMs: null, alarm.Node is { } node ? [node] : [], Effects: []);

    private static VerdictCause WithEffect(VerdictCause cause, ClusterAlarm effect) =>
        cause with { IsSerious = cause.IsSerious || effect.IsSerious, Effects = [.. cause.Effects, effect] };

    private static bool StopsAGroup(VerdictCause cause) =>
        cause.Is(AlarmKinds.NoLeader) || cause.Effects.Any(static effect => effect.Is(AlarmKinds.NoLeader));

    private static AlarmScope ScopeOf(string kind, bool isSerious) => AlarmKinds.Find(kind)?.Scope switch
    {
        null => AlarmScope.Other,
        AlarmScope.NodeIfSerious => isSerious ? AlarmScope.Node : AlarmScope.Other,
        { } scope => scope,
    };

    private static bool Explains(VerdictCause cause, ClusterAlarm alarm, ClusterOverview overview)
    {
        // The remedy for a failed replica names its group, so each of those is a cause of its own.
        bool isAlike = cause.Kind == alarm.Kind && cause.Action == alarm.Action;
        bool isOfItsNode = alarm.Node is { } node && cause.Nodes.Contains(node);
        return ScopeOf(alarm.Kind, alarm.IsSerious) switch
        {
            AlarmScope.Node => cause.Is(AlarmKinds.NodeDown) && alarm.Is(AlarmKinds.NodeDown),
            AlarmScope.Replica => isOfItsNode && (isAlike || ScopeOf(cause.Kind, cause.IsSerious) == AlarmScope.Node),
            AlarmScope.Group => isAlike || ExplainsGroup(cause, alarm, overview),
            _ when alarm.Text == ClockAlarms.TooFewAnswers => cause.Is(AlarmKinds.NodeDown),
            _ => isAlike,
        };
    }

    private static bool ExplainsGroup(VerdictCause cause, ClusterAlarm alarm, ClusterOverview overview)
    {
        if (overview.Groups.Count == 0) return cause.Is(AlarmKinds.NodeDown) || cause.Is(AlarmKinds.NoLeader);
        bool isController = alarm.Is(AlarmKinds.NoController);
        if (isController && cause.Is(AlarmKinds.NoLeader)) return true;
        string? name = isController ? GroupNames.Controller : alarm.Group;
        // If all nodes of the controller are down, the overview lacks its group.
        if (isController && overview.Groups.All(group => group.Name != name)) return cause.Is(AlarmKinds.NodeDown);
        return overview.Groups.Where(group => name is null || group.Name == name).SelectMany(static group => group.Voters)
            .Any(voter => voter.Fault != ReplicaFault.None && cause.Nodes.Contains(voter.Node));
    }

    private static VerdictCause? DescribeSilentNodes(ClusterOverview overview)
    {
        // A node that is starting needs no operator. It has not asked the others, whose state is then unknown.
        NodeOverview[] silent = [.. overview.Nodes.Where(static node => !node.IsRunning && node.State is not ("Starting" or "Unknown"))];
        if (silent.Length == 0 || overview.Alarms.All(static alarm => !alarm.Is(AlarmKinds.NodeDown))) return null;
        string[] names = [.. silent.Select(static node => node.Name)];
        long? sinceMs = silent.All(static node => node.DownSinceMs is not null) ? silent.Max(static node => node.DownSinceMs) : null;
        string state = (names.Length, sinceMs) switch
        {
            (1, null) => "does not answer",
            (_, null) => "do not answer",
            (1, _) => $"has not answered since {DescribeTimes(silent, overview.ClockMs)}",
            _ => $"have not answered since {DescribeTimes(silent, overview.ClockMs)}",
        };
        string text = $"{Wording.List(names)} {state}.";
        return new VerdictCause(AlarmKinds.NodeDown.Name, false, text, FindRemedy(overview, names), sinceMs, names, []);
    }

    // For example "18:10:45 UTC (n3) and 18:12:03 UTC (n1, n2)". A time that all nodes share needs no names.
    private static string DescribeTimes(NodeOverview[] silent, long nowMs)
    {
        ILookup<string, string> namesByTime = silent.OrderBy(static node => node.DownSinceMs)
            .ToLookup(node => Wording.Time(node.DownSinceMs!.Value, nowMs), static node => node.Name);
        if (namesByTime.Count == 1) return namesByTime.First().Key;
        return Wording.List([.. namesByTime.Select(static names => $"{names.Key} ({string.Join(", ", names)})")]);
    }

    private static string FindRemedy(ClusterOverview overview, string[] silent)
    {
        // The number of silent nodes, whichever they are, that must return so that each group has its majority.
        int needed = 0;
        foreach (GroupOverview group in overview.Groups.Where(group => group.Leader is null && overview.Needs(group)))
        {
            int lacking = group.Majority - group.WorkingVoters.Count();
            if (lacking > group.Voters.Count(static voter => voter.Fault == ReplicaFault.Unreachable))
                return $"Too few replicas of {group.Name} are left. See \"Lost majority\" in docs/operations.md.";
            int withoutVote = silent.Count(node => group.Find(node) is not { HasVote: true });
            if (lacking > 0) needed = Math.Max(needed, lacking + withoutVote);
        }

        string which = needed switch
        {
            _ when silent.Length == 1 => "it",
            _ when needed == 0 || needed >= silent.Length => "them",
            1 => "one of them",
            _ => Invariant($"{needed} of them"),
        };
        return $"Start {which}, or check the network.";
    }
}
