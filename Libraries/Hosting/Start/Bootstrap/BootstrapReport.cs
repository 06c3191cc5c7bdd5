using System.Text.Json;
using Quorleans.Grains.Raft;

namespace Quorleans.Hosting;

/// <summary>A node's knowledge of its cluster's creation.</summary>
/// <param name="Node">The node.</param>
/// <param name="NodeId">The node's disk id, or null if it has none yet.</param>
/// <param name="ClusterId">The id of the cluster to which its disk belongs, or null.</param>
/// <param name="Description">The cluster's description, or null if the node does not have it.</param>
/// <param name="Data">Without a description: a file that shows that the disk was used, or a <see cref="FormerFolder"/>; or null.</param>
/// <param name="Version">The newest cluster version that the node supports; 0 for a program from before cluster versions.</param>
internal sealed record BootstrapReport(
    string Node, Guid? NodeId, Guid? ClusterId, ClusterDescription? Description, string? Data, int Version = 0)
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(3);

    /// <summary>Asks nodes for their reports, all at once.</summary>
    /// <param name="peers">Sends the requests.</param>
    /// <param name="nodes">The nodes.</param>
    /// <param name="cancellationToken">Cancels the requests.</param>
    /// <param name="proposal">The query that binds their disks to a new cluster; null only asks.</param>
    public static async Task<StoreSurvey> CollectAsync(
        PeerClient peers, IEnumerable<ConfiguredNode> nodes, CancellationToken cancellationToken, string? proposal = null)
    {
        SortedDictionary<string, string> silent = new(StringComparer.Ordinal);
        BootstrapReport?[] reports = await Task.WhenAll(nodes.Select(AskAsync)).ConfigureAwait(false);
        return new StoreSurvey([.. reports.OfType<BootstrapReport>()], silent);

        async Task<BootstrapReport?> AskAsync(ConfiguredNode node)
        {
            string problem;
            try
            {
                PeerAnswer answer = await peers.SendAsync(node, proposal is null ? HttpMethod.Get : HttpMethod.Post,
                    PeerProtocol.BootstrapPath + proposal, null, Timeout, cancellationToken).ConfigureAwait(false);
                BootstrapReport? report = JsonSerializer.Deserialize<BootstrapReport>(answer.Bytes, PeerProtocol.Json);
                // The names of seeds are guesses.
                if (report?.Node == node.Name || peers.HasSeeds) return report;
                problem = $"it calls itself '{report?.Node}'";
            }
            catch (Exception e) when (e is PeerException or JsonException)
            {
                problem = e.Message.TrimEnd('.');
            }

            lock (silent) silent[node.Name] = $"{node.PeerUri.Authority} ({problem})";
            return null;
        }
    }
}
