using static System.FormattableString;

namespace Quorleans.Hosting;

/// <summary>Finds the nodes whose clocks differ from those of the majority.</summary>
internal static class ClockAlarms
{
    /// <summary>The text of the alarm that follows from nodes that are down.</summary>
    public const string TooFewAnswers = "Too few nodes answer to agree on the time, so expiry and retention wait.";

    private const string Action = "Let chrony or another NTP service set the clocks.";
    private const long ToleranceMs = 1000;

    /// <summary>Returns an alarm for each wrong clock, or one for all clocks if no majority agrees.</summary>
    public static IEnumerable<ClusterAlarm> Find(ClusterOverview overview)
    {
        (string Node, long Ms)[] clocks =
            [.. from node in overview.Nodes where node.Details is not null select (node.Name, node.Details!.ClockMs)];
        if (ClockQuorum.Find(clocks.Select(static clock => clock.Ms), overview.Nodes.Count, ToleranceMs) is { } agreed)
        {
            return from clock in clocks
                   where Math.Abs(clock.Ms - agreed) > ToleranceMs
                   let difference = $"The clock of node {Compare(clock, agreed)} those of most nodes."
                   select new ClusterAlarm(AlarmKinds.Clock, false, difference, Action) { Node = clock.Node };
        }

        if (clocks.Length == 0) return [];
        ((string Node, long Ms) first, (string Node, long Ms) last) = (clocks.MinBy(Time), clocks.MaxBy(Time));
        if (last.Ms - first.Ms <= ToleranceMs) return FindSilence(overview);
        string text = $"No majority of the nodes agrees on the time: the clock of node {Compare(last, first.Ms)} that of {first.Node}.";
        if (last.Ms - first.Ms > ClusterClock.Tolerance.TotalMilliseconds) text += " Expiry and retention may wait meanwhile.";
        return [new ClusterAlarm(AlarmKinds.Clock, false, text, Action)];

        static long Time((string Node, long Ms) clock) => clock.Ms;
    }

    // A group without a leader has a serious alarm with the same remedy.
    private static ClusterAlarm[] FindSilence(ClusterOverview overview)
    {
        if (overview.Groups.Count == 0 || overview.Groups.Any(static group => group.Leader is null)) return [];
        string[] silent = [.. from node in overview.Nodes where node.State != nameof(NodeState.Running) select node.Name];
        if (2 * silent.Length < overview.Nodes.Count) return [];
        return [new(AlarmKinds.Clock, false, TooFewAnswers, $"Start or remove {string.Join(", ", silent)}.")];
    }

    private static string Compare((string Node, long Ms) clock, long otherMs) =>
        Invariant($"{clock.Node} is {Math.Abs(clock.Ms - otherMs) / 1000.0:F1} s {(clock.Ms > otherMs ? "ahead of" : "behind")}");
}
