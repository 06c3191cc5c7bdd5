using Quorleans.KeyValue.Members;

namespace Quorleans.Hosting;

/// <summary>
/// Compares this machine's clock with those of the running nodes. Orleans identifies a silo by its address and the second of its start. The other silos take a new one for dead if it seems
/// to have started more than an hour ago by their clocks. A dead predecessor with a later start does not matter: <see cref="RaftMembershipTable"/> hides it.
/// </summary>
internal static class SiloClock
{
    /// <summary>The seconds by which a silo may seem too old and still join. Orleans' limit is an hour by the clocks of the other silos.</summary>
    public const int Tolerance = 45 * 60;

    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(1), AnswerTimeout = TimeSpan.FromSeconds(1), ReportAgain = TimeSpan.FromMinutes(1);

    /// <summary>Waits while this machine's clock is far behind.</summary>
    /// <param name="peers">Asks the other nodes for the time.</param>
    /// <param name="members">Reads the membership table.</param>
    /// <param name="self">This process's node; null if it has none.</param>
    /// <param name="waiting">Called from time to time with the reason.</param>
    /// <param name="time">The clock.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <exception cref="ClusterException">No node answered for the table in time.</exception>
    public static async Task WaitAsync(PeerClient peers, MembersClient members, string? self, Action<string> waiting, TimeProvider time, CancellationToken cancellationToken)
    {
        long? reportedAt = null;
        while (await SecondsBehindAsync(peers, members, self, time, cancellationToken).ConfigureAwait(false) is > Tolerance and int behind)
        {
            if (reportedAt is not { } last || time.GetElapsedTime(last) > ReportAgain)
            {
                waiting(FormattableString.Invariant($"The clock of this machine is {behind / 60} minutes behind those of other nodes, whose silos would take this one for dead. Correct the clock, for example by NTP; the start then goes on."));
                reportedAt = time.GetTimestamp();
            }

            await Task.Delay(Pause, time, cancellationToken).ConfigureAwait(false);
        }
    }

    /// <summary>Returns how many seconds this clock is behind the latest one of the nodes whose silos run; 0 if it is not.</summary>
    internal static async Task<int> SecondsBehindAsync(PeerClient peers, MembersClient members, string? self, TimeProvider time, CancellationToken cancellationToken)
    {
        (MembersAnswer table, _) = await members.ReadAllAsync(cancellationToken).ConfigureAwait(false);
        IEnumerable<string> others = table.Rows.Where(row => row.Status != MembersRow.Dead && row.Node != self).Select(static row => row.Node).Distinct(StringComparer.Ordinal);
        int[] behind = await Task.WhenAll(others.Select(AskAsync)).ConfigureAwait(false);
        return behind.Append(0).Max();

        async Task<int> AskAsync(string name)
        {
            try
            {
                // A silo without a node has no peer port.
                if (peers.TryFind(name) is not { } node) return 0;
                PeerAnswer answer = await peers.SendAsync(node, HttpMethod.Get, PeerProtocol.NodesPath, null, AnswerTimeout, cancellationToken).ConfigureAwait(false);
                return answer.SentAt is { } sentAt ? (int)(sentAt - time.GetUtcNow()).TotalSeconds : 0;
            }
            catch (PeerException)
            {
                // Its silo does not run, so it takes no other for dead.
                return 0;
            }
        }
    }
}
