using System.Collections.Concurrent;
using Microsoft.Extensions.Time.Testing;
using Quorleans.GrainInterfaces;
using Quorleans.Hosting;
using static Quorleans.HostingParts.Tests.Assessment.ReportedCluster;

namespace Quorleans.HostingParts.Tests.Assessment;

/// <summary>A survey must not add to the overload that makes the reports of nodes late.</summary>
public sealed class LateNodeSurveyTests
{
    private readonly ConcurrentQueue<string> _askedAboutReplicas = new();

    [Theory]
    [InlineData("n2")]
    [InlineData("n2", "n3")]
    [InlineData("n1", "n2", "n3")]
    public async Task ANodeThatStaysSilent_GetsOneFurtherQuestion(params string[] late)
    {
        ClusterOverview overview = await SurveyAsync(Healthy(), late, replicasAnswer: false);

        Assert.Equal(late, _askedAboutReplicas.Order(StringComparer.Ordinal));
        Assert.Equal(late, overview.Nodes.Where(static node => !node.IsRunning).Select(static node => node.Name));
    }

    [Fact]
    public async Task ANodeWhoseReplicasAnswer_IsAskedOnceAboutEachGroup()
    {
        ClusterOverview overview = await SurveyAsync(Healthy(), ["n3"], replicasAnswer: true);

        Assert.Equal(["n3", "n3", "n3"], _askedAboutReplicas);
        Assert.Empty(overview.Alarms);
    }

    private async Task<ClusterOverview> SurveyAsync(ClusterReports cluster, string[] late, bool replicasAnswer)
    {
        ClusterSurvey survey = new(AskNodeAsync, AskReplicaAsync, new FakeTimeProvider(DateTimeOffset.UnixEpoch));
        NodeOverview[] expected = [.. cluster.Nodes.Select(static node => new NodeOverview(node.Name, "", null, null, null))];
        ClusterReports reports = await survey.CollectAsync("n1", expected, [], Task.FromResult(cluster.Controller));
        return reports.Assess();

        Task<NodeDetails> AskNodeAsync(string node) => late.Contains(node)
            ? Task.FromException<NodeDetails>(new TimeoutException())
            : Task.FromResult(new NodeDetails { Node = node, Replicas = [.. cluster.Replicas.Where(one => one.Node == node)] });

        Task<ReplicaStatus> AskReplicaAsync(string group, string node)
        {
            _askedAboutReplicas.Enqueue(node);
            return replicasAnswer
                ? Task.FromResult(cluster.Replicas.Single(one => one.Node == node && one.Group == group))
                : Task.FromException<ReplicaStatus>(new TimeoutException());
        }
    }
}
