using Quorleans.KeyValue;
using static System.FormattableString;

namespace Quorleans.Hosting;

/// <summary>Whether the store works, and why not. The status page and <c>doctor</c> begin with it.</summary>
/// <param name="Level"><see cref="Ok"/>, <see cref="Warning"/> or <see cref="Down"/>.</param>
/// <param name="Text">The state, with the first cause and its remedy.</param>
/// <param name="MayFail">The number of further nodes, whichever they are, whose failure leaves every group a majority.</param>
/// <param name="Causes">The causes, worst first. Each alarm is one of them, or an effect of one.</param>
internal sealed record ClusterVerdict(string Level, string Text, int MayFail, IReadOnlyList<VerdictCause> Causes)
{
    /// <summary>The values of <see cref="Level"/>.</summary>
    public const string Ok = "ok", Warning = "warning", Down = "down";

    /// <summary>Judges an overview, also that of an earlier program.</summary>
    public static ClusterVerdict Of(ClusterOverview overview)
    {
        VerdictCause[] causes = AlarmFolding.Fold(overview);
        GroupOverview[] needed = [.. overview.Groups.Where(overview.Needs)];
        int mayFail = Math.Max(0, needed.Min(static group => (int?)(group.WorkingVoters.Count() - group.Majority)) ?? 0);
        if (causes is not [var first, ..]) return new(Ok, $"The store works. {DescribeReserve(mayFail)}", mayFail, causes);

        string cause = $"{first.Text.TrimEnd('.')}. {first.Action}";
        if (overview.Alarms.Any(static alarm => alarm.Is(AlarmKinds.NoLeader)))
            return new(Down, $"{DescribeOutage(needed)}: {cause}", 0, causes);
        if (needed.Length == 0 && first.IsSerious) return new(Down, $"The store cannot be reached from here: {cause}", 0, causes);
        string state = first.IsSerious ? "The store has a serious problem." : "The store works.";
        return new(Warning, $"{state} {DescribeReserve(mayFail)} {cause}", mayFail, causes);
    }

    private static string DescribeOutage(GroupOverview[] needed)
    {
        bool servesSome = Array.Exists(needed, static group => group.Leader is not null && GroupNames.TryParse(group.Name, out _));
        return servesSome ? "The store is partly down" : "The store is down";
    }

    private static string DescribeReserve(int mayFail) => mayFail switch
    {
        0 => "The next node failure can cause an outage.",
        1 => "1 node may fail.",
        _ => Invariant($"{mayFail} nodes may fail."),
    };
}

/// <summary>One problem with its remedy. <see cref="ClusterAlarm"/> explains the other members.</summary>
/// <param name="SinceMs">The time since which all its nodes have been silent; otherwise null.</param>
/// <param name="Nodes">The nodes that have the problem.</param>
/// <param name="Effects">The alarms that follow from it.</param>
internal sealed record VerdictCause(
    string Kind, bool IsSerious, string Text, string Action, long? SinceMs, IReadOnlyList<string> Nodes,
    IReadOnlyList<ClusterAlarm> Effects)
{
    /// <summary>Whether the cause is of a kind.</summary>
    public bool Is(AlarmKind kind) => Kind == kind.Name;
}
