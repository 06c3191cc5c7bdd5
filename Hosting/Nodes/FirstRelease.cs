using System.Text.Json;

namespace Quorleans.Hosting;

/// <summary>Finds nodes that run the first release, which has no cluster versions. See <c>PlacementName</c>.</summary>
internal static class FirstRelease
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(3);

    /// <summary>Asks the other nodes at their peer ports.</summary>
    /// <param name="self">This node.</param>
    /// <param name="peers">Sends the requests.</param>
    /// <param name="cancellationToken">Cancels the requests.</param>
    /// <returns>Whether one of those that answer runs the first release.</returns>
    public static async Task<bool> RunsElsewhereAsync(string self, PeerClient peers, CancellationToken cancellationToken)
    {
        bool[] answers = await Task.WhenAll(peers.Configuration.Nodes.Where(node => node.Name != self).Select(AskAsync))
            .ConfigureAwait(false);
        return answers.Contains(true);

        async Task<bool> AskAsync(ConfiguredNode node)
        {
            try
            {
                PeerAnswer answer = await peers
                    .SendAsync(node, HttpMethod.Get, PeerProtocol.FoundingPath, null, Timeout, cancellationToken).ConfigureAwait(false);
                return JsonSerializer.Deserialize<FoundingReport>(answer.Bytes, PeerProtocol.Json) is { Version: 0 };
            }
            catch (Exception e) when (e is PeerException or JsonException)
            {
                return false;
            }
        }
    }
}
