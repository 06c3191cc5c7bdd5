using System.CommandLine;
using Quorleans.Hosting;

namespace Quorleans.Client.Commands;

/// <summary><c>status</c>: every replica of every group, and the alarms.</summary>
internal sealed class StatusCommand(ClientContext context) : ClusterCommand(context, "status",
    "Show the groups and their replicas: role, term, commit and applied index, state.",
    "The shard controller's group is ctl. The alarms of doctor and the autopilot's steps follow the table. "
    + "A narrow terminal gets fewer columns. Exit status 1 when no replica answers.",
    "status", "status --json")
{
    /// <inheritdoc/>
    protected override async Task<int> ExecuteAsync(ParseResult parsed, ICluster cluster, CancellationToken cancellationToken)
    {
        ClusterReports reports = await cluster.SurveyAsync(cancellationToken);
        ClusterOverview overview = ClusterAssessment.Of(reports);
        if (Json(parsed)) Output.WriteReplicaLines(reports, overview);
        if (reports.Replicas.Count == 0 && await cluster.FindOutageAsync(cancellationToken) is { } outage)
            throw new ClientException(outage);
        if (!Json(parsed)) Output.WriteReplicaTable(reports, overview);
        if (reports.Replicas.Count > 0) return ExitCode.Ok;
        // Such as a user that the cluster refuses.
        if (reports.Failures.FirstOrDefault(static failure => failure.Error != FailedCall.NotInCluster) is { } first)
            throw new ClientException($"no replica answers ({first.Node}: {first.Error}); see the silo's log, or `node list`");
        throw new ClientException("no replica answers; see the silo's log, or `node list` for nodes that are stopped");
    }
}
