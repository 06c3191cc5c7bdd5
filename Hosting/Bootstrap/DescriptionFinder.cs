using System.Text.Json;
using Quorleans.Grains.Raft;

namespace Quorleans.Hosting;

/// <summary>Fetches the cluster's description for a process that hosts no node.</summary>
internal static class DescriptionFinder
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(2), Pause = TimeSpan.FromMilliseconds(100), ReportAgain = TimeSpan.FromSeconds(10);

    /// <summary>Asks the nodes until one of them has the description.</summary>
    /// <param name="peers">The nodes.</param>
    /// <param name="waiting">Called from time to time with the reason why no node has it.</param>
    /// <param name="time">The clock.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    public static async Task<ClusterDescription> FindAsync(PeerClient peers, Action<string> waiting, TimeProvider time, CancellationToken cancellationToken)
    {
        long reportedAt = time.GetTimestamp();
        while (true)
        {
            List<string> problems = [];
            foreach (ConfiguredNode node in peers.Configuration.Nodes)
            {
                try
                {
                    PeerAnswer answer = await peers.SendAsync(node, HttpMethod.Get, PeerProtocol.FoundingPath, null, Timeout, cancellationToken).ConfigureAwait(false);
                    if (JsonSerializer.Deserialize<FoundingReport>(answer.Bytes, PeerProtocol.Json)?.Description is { } description)
                    {
                        peers.ClusterId = description.ClusterId;
                        return description;
                    }

                    problems.Add($"{node.Name} is waiting for the other nodes");
                }
                catch (Exception e) when (e is PeerException or JsonException)
                {
                    problems.Add($"{node.Name} at {node.PeerUri.Authority}: {e.Message.TrimEnd('.')}");
                }
            }

            if (time.GetElapsedTime(reportedAt) > ReportAgain)
            {
                waiting($"No node has the cluster's description yet ({string.Join("; ", problems)}).");
                reportedAt = time.GetTimestamp();
            }

            await Task.Delay(Pause, time, cancellationToken).ConfigureAwait(false);
        }
    }
}
