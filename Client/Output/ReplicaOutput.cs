using System.Globalization;
using Quorleans.GrainInterfaces;
using Quorleans.Hosting;
using Spectre.Console;

namespace Quorleans.Client;

/// <summary>Prints replicas.</summary>
internal static class ReplicaOutput
{
    private const int FirstNumber = 4;
    private static readonly string[] Columns = ["Group", "Node", "State", "Role", "Term", "Commit", "Applied", "Snapshot", "Log", "Keys"];

    // A table that is too wide would break its words and numbers. It omits columns instead, in this order.
    private static readonly string[] Optional = ["Snapshot", "Log", "Commit", "Term", "Keys", "Applied"];

    /// <summary>One JSON object for each replica. The first also has the autopilot, because scripts expect only replicas.</summary>
    public static void WriteReplicaLines(this ClientOutput output, ClusterReports reports, ClusterOverview overview)
    {
        foreach ((int index, (ReplicaReport replica, ReplicaFault fault)) in Replicas(reports, overview).Index())
        {
            output.WriteJson(line =>
            {
                ReplicaStatus? status = replica.Status;
                line.WriteString("group", replica.Group);
                line.WriteString("node", replica.Node);
                line.WriteString("state", status?.State ?? "Unreachable");
                line.WriteString("detail", status is null ? replica.Problem : status.Detail);
                line.WriteString("fault", fault == ReplicaFault.None ? null : fault.ToString());
                if (index == 0 && overview.Autopilot is { State: not AutopilotStatus.Off } autopilot)
                {
                    line.WriteStartObject("autopilot");
                    line.WriteAutopilotFields(autopilot);
                    line.WriteEndObject();
                }

                if (status is null) return;
                line.WriteString("role", status.Role);
                line.WriteString("leader", status.Leader);
                line.WriteNumber("term", status.Term);
                line.WriteNumber("commitIndex", status.CommitIndex);
                line.WriteNumber("appliedIndex", status.AppliedIndex);
                line.WriteNumber("durableIndex", status.DurableIndex);
                line.WriteNumber("firstIndex", status.FirstIndex);
                line.WriteNumber("lastIndex", status.LastIndex);
                line.WriteNumber("snapshotIndex", status.SnapshotIndex);
                line.WriteNumber("logBytes", status.LogBytes);
                line.WriteNumber("keys", status.Keys);
                line.WriteNumber("incarnation", status.Incarnation);
                line.WriteNumber("memberId", status.MemberId);
                line.WriteStartArray("voters");
                foreach (string voter in status.Voters) line.WriteStringValue(voter);
                line.WriteEndArray();
                line.WriteNumber("clusterVersion", status.ClusterVersion);
                line.WriteNumber("spokenVersion", status.SpokenVersion);
            });
        }
    }

    /// <summary>A table with one row for each replica, leaders marked, and the alarms below it.</summary>
    public static void WriteReplicaTable(this ClientOutput output, ClusterReports reports, ClusterOverview overview)
    {
        (ReplicaReport Report, ReplicaFault Fault)[] replicas = Replicas(reports, overview);
        string[][] rows = [.. replicas.Select(static replica => Row(replica.Report, replica.Fault))];
        FittedTable table = new(Columns) { Numbers = Columns[FirstNumber..], Optional = Optional };
        for (int i = 0; i < rows.Length; i++)
        {
            if (i > 0 && replicas[i].Report.Group == replicas[i - 1].Report.Group) rows[i][0] = "";
            else if (i > 0) table.AddEmptyRow();
            table.AddRow(rows[i]);
        }

        table.Write(output);
        WriteVersions(output, reports.Replicas);
        if (reports.Replicas.Count > 0) WriteMoves(output, overview);
        // The alarm about a lost vote has the remedy for all groups of the node.
        WriteDetails(output, replicas.Where(static one => one.Fault != ReplicaFault.LostVote).Select(static one => one.Report),
            overview.Alarms);
        foreach (ClusterAlarm alarm in overview.Alarms) output.WriteAlarm(alarm);
        if (overview.Autopilot is { State: not AutopilotStatus.Off } autopilot) output.WriteAutopilot(autopilot, isBrief: true);
    }

    private static (ReplicaReport Report, ReplicaFault Fault)[] Replicas(ClusterReports reports, ClusterOverview overview) =>
    [
        .. from one in overview.Groups
           from replica in one.Replicas
           let status = reports.Replicas.FirstOrDefault(status => status.Group == one.Name && status.Node == replica.Node)
           let failure = reports.Failures.FirstOrDefault(failure => failure.Node == replica.Node && (failure.Group ?? one.Name) == one.Name)
           select (new ReplicaReport(one.Name, replica.Node, status, failure?.Error), replica.Fault),
    ];

    private static void WriteDetails(ClientOutput output, IEnumerable<ReplicaReport> replicas, IReadOnlyList<ClusterAlarm> alarms)
    {
        foreach (ReplicaReport replica in replicas)
        {
            if ((replica.Status is null ? replica.Problem : replica.Status.Detail) is not { } detail) continue;
            if (alarms.Any(alarm => Mentions(alarm, replica.Node) && Mentions(alarm, detail))) continue;
            output.Ansi.MarkupLineInterpolated(CultureInfo.InvariantCulture, $"[yellow]{replica.Group}/{replica.Node}[/]: {detail}");
        }

        static bool Mentions(ClusterAlarm alarm, string text) => alarm.TextWithUserData.Contains(text, StringComparison.Ordinal);
    }

    private static void WriteMoves(ClientOutput output, ClusterOverview overview)
    {
        int begun = overview.Moves.Count(static move => move.Begun), waiting = overview.Moves.Count - begun;
        if (overview.AreMovesUnknown) output.Ansi.WriteLine("Shard moves: unknown, because the shard controller does not answer.");
        else if (overview.Moves.Count > 0) output.Ansi.WriteLine($"Shard moves: {Number(begun)} running, {Number(waiting)} waiting.");
    }

    // Only during an upgrade: then some node supports a newer version than the cluster has.
    private static void WriteVersions(ClientOutput output, IReadOnlyList<ReplicaStatus> known)
    {
        int version = known.Max(static status => (int?)status.ClusterVersion) ?? 0;
        if (version == 0 || known.All(status => status.SpokenVersion <= version)) return;
        string[] older =
            [.. known.Where(one => one.SpokenVersion <= version).Select(static one => one.Node).Distinct().Order(NameOrder.Instance)];
        string reason = older.Length == 0 ? "It rises soon." : $"It rises when {string.Join(", ", older)} runs the new program, too.";
        output.Ansi.MarkupLineInterpolated(CultureInfo.InvariantCulture, $"The cluster is at version {version}. {reason}");
    }

    private static string[] Row(ReplicaReport replica, ReplicaFault fault)
    {
        string group = replica.Group;
        if (replica.Status is not { } status)
            return [Markup.Escape(group), Markup.Escape(replica.Node), "[red]Unreachable[/]", "", "", "", "", "", "", ""];
        string state = status.IsRunning ? "[green]Running[/]" : $"[red]{Markup.Escape(status.State)}[/]";
        string role = fault == ReplicaFault.LostVote ? "[red]No vote[/]" : status.IsLeader ? "[bold]Leader[/]" : Markup.Escape(status.Role);
        return
        [
            Markup.Escape(group), Markup.Escape(replica.Node), state, role, Number(status.Term), Number(status.CommitIndex),
            Number(status.AppliedIndex), Number(status.SnapshotIndex), Bytes(status.LogBytes), Number(status.Keys),
        ];
    }

    private static string Number(long value) => value.ToString(CultureInfo.InvariantCulture);

    private static string Bytes(long bytes) => bytes switch
    {
        < 10 * 1024 => string.Create(CultureInfo.InvariantCulture, $"{bytes} B"),
        < 10 * 1024 * 1024 => string.Create(CultureInfo.InvariantCulture, $"{bytes / 1024} KiB"),
        _ => string.Create(CultureInfo.InvariantCulture, $"{bytes / (1024 * 1024)} MiB"),
    };
}
