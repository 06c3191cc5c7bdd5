using Quorleans.GrainInterfaces;
using Quorleans.KeyValue.Autopilot;

namespace Quorleans.Hosting;

/// <summary>The autopilot's switch and its manual placements, in words.</summary>
internal static class AutopilotTexts
{
    /// <summary>The reason why <c>resume</c> has no effect.</summary>
    public const string Disabled = "Its option Enabled is false. Remove that setting on all nodes.";

    /// <summary>The reason why the autopilot cannot run in a cluster that has not finished its upgrade.</summary>
    public const string NeedsVersion = "It needs cluster version 4, which begins a minute after all nodes run this program.";

    /// <summary>Decides whether the autopilot takes steps.</summary>
    /// <param name="enabled">See <see cref="AutopilotOptions.Enabled"/>.</param>
    /// <param name="isWanted">Whether it is on in this cluster without a command.</param>
    /// <param name="hasVersion">Whether the cluster version allows it.</param>
    /// <param name="record">The record.</param>
    public static AutopilotStatus StateOf(bool? enabled, bool isWanted, bool hasVersion, AutopilotRecord record)
    {
        const string resume = "`quorleans autopilot resume` switches it on.";
        if (enabled == false) return new AutopilotStatus { State = AutopilotStatus.Off, Detail = Disabled };
        if (!hasVersion) return new AutopilotStatus { State = AutopilotStatus.Off, Detail = NeedsVersion };
        if (record.Has(MarkKind.Paused)) return new AutopilotStatus { State = AutopilotStatus.Paused, Detail = resume };
        return isWanted || record.Has(MarkKind.Resumed)
            ? new AutopilotStatus { State = AutopilotStatus.On }
            : new AutopilotStatus { State = AutopilotStatus.Off, Detail = resume };
    }

    /// <summary>Describes the manual placements, except for those of groups that have left.</summary>
    /// <remarks>The record keeps such marks for a while, and for as long as the autopilot is off.</remarks>
    public static string[] ManualOf(AutopilotRecord record, ClusterView? view)
    {
        IEnumerable<Mark> marks = record.Marks.Where(static mark => mark.IsManual);

        // Without the shard controller's answer, the view may lack groups that exist.
        if (view?.Shards is not null)
            marks = marks.Where(mark => mark.Group == Mark.All || view.Groups.Any(group => group.Name == mark.Group));
        return [.. marks.Select(Describe)];
    }

    /// <summary>Describes a manual placement in a sentence.</summary>
    public static string Describe(Mark mark) => mark switch
    {
        { Kind: MarkKind.Keep, Node: Mark.All } => "No replica or leader moves for balance.",
        { Kind: MarkKind.Keep } => $"{mark.Group} stays on {mark.Node}.",
        { Kind: MarkKind.Avoid } => $"{mark.Group} stays away from {mark.Node}.",
        { Kind: MarkKind.Lead } => $"{mark.Node} keeps the leadership of {mark.Group}.",
        _ => "No group is created, and no shard moves.",
    };
}
