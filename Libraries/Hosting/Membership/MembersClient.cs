using System.ComponentModel;
using Quorleans.KeyValue.Members;

namespace Quorleans.Hosting;

/// <summary>
/// Sends requests to the group of the membership table over HTTP, from any process. It tries the last known leader first, and then all nodes in turn,
/// until the timeout. A request may arrive twice, so commands are idempotent or have an id.
/// </summary>
/// <param name="peers">Sends requests to the nodes.</param>
/// <param name="time">The clock.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class MembersClient(PeerClient peers, TimeProvider time)
{
    private static readonly TimeSpan FarewellTimeout = TimeSpan.FromMilliseconds(500), AttemptTimeout = TimeSpan.FromSeconds(1), MinPause = TimeSpan.FromMilliseconds(20), MaxPause = TimeSpan.FromMilliseconds(200);
    private volatile string? _leader;

    /// <summary>The timeout of a request over all attempts. Default: 10 s.</summary>
    public TimeSpan Timeout { get; set; } = TimeSpan.FromSeconds(10);

    /// <summary>The earlier name of <see cref="Timeout"/>.</summary>
    [Obsolete($"Use {nameof(Timeout)}.")]
    public TimeSpan Patience
    {
        get => Timeout;
        set => Timeout = value;
    }

    /// <summary>Whether this silo is stopping; see <see cref="Leave"/>.</summary>
    public bool IsLeaving { get; private set; }

    /// <summary>
    /// Whether a request fails immediately if no node accepts a connection. For tools: a silo must wait for the other nodes to start.
    /// </summary>
    public bool NeedsAListener { get; init; }

    /// <summary>Reads the added and removed nodes. The read is linearizable.</summary>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <exception cref="ClusterException">No node answered for the group in time.</exception>
    public async Task<NodesAnswer> ReadNodesAsync(CancellationToken cancellationToken = default) =>
        MembersCodec.ReadNodes((await SendAsync(isQuery: true, MembersCodec.ReadNodes(), cancellationToken).ConfigureAwait(false)).Bytes);

    /// <summary>Reads the users. The read is linearizable, and only nodes are allowed to send it.</summary>
    internal async Task<UsersAnswer> ReadUsersAsync(CancellationToken cancellationToken = default) =>
        MembersCodec.ReadUsers((await SendAsync(isQuery: true, MembersCodec.ReadUsers(), cancellationToken).ConfigureAwait(false)).Bytes);

    /// <summary>Reads the autopilot's record. The read is linearizable.</summary>
    internal async Task<AutopilotEntry> ReadAutopilotAsync(CancellationToken cancellationToken) => MembersCodec.ReadAutopilot(
        (await SendAsync(isQuery: true, MembersCodec.ReadAutopilot(), cancellationToken).ConfigureAwait(false)).Bytes);

    /// <summary>Reads the whole table. The read is linearizable.</summary>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <returns>The table, and the group's log time.</returns>
    /// <exception cref="ClusterException">No node answered for the group in time.</exception>
    public Task<(MembersAnswer Table, long LogTimeMs)> ReadAllAsync(CancellationToken cancellationToken = default) => ReadAsync(MembersCodec.ReadAll(), cancellationToken);

    /// <summary>Reads one row. The read is linearizable.</summary>
    /// <param name="silo">The silo's address.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <returns>The table with only that row, if it exists, and the group's log time.</returns>
    /// <exception cref="ClusterException">No node answered for the group in time.</exception>
    public Task<(MembersAnswer Table, long LogTimeMs)> ReadRowAsync(string silo, CancellationToken cancellationToken = default) => ReadAsync(MembersCodec.ReadRow(silo), cancellationToken);

    /// <summary>Executes a command.</summary>
    /// <param name="command">The command.</param>
    /// <param name="cancellationToken">Cancels the wait. The command may still take effect.</param>
    /// <exception cref="ClusterException">No node answered for the group in time. The command may still take effect.</exception>
    public async Task<MembersStatus> ExecuteAsync(MembersCommand command, CancellationToken cancellationToken = default) =>
        MembersCodec.ReadStatus((await SendAsync(isQuery: false, MembersCodec.Encode(command), cancellationToken).ConfigureAwait(false)).Bytes);

    /// <summary>Declares all silos of a node dead that are in the table now.</summary>
    /// <remarks>Each change is a compare-and-set. So a late repetition does not affect the node's next silo. The command <see cref="RetireNode"/> has no such check.</remarks>
    /// <param name="node">The node.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <exception cref="ClusterException">No node answered for the group in time.</exception>
    internal Task RetireSilosAsync(string node, CancellationToken cancellationToken) =>
        RetireAsync(row => row.Node == node, cancellationToken);

    /// <summary>Declares the silos dead whose rows meet a condition, each by compare-and-set.</summary>
    /// <exception cref="ClusterException">No node answered for the group in time.</exception>
    internal async Task RetireAsync(Func<MembersRow, bool> condition, CancellationToken cancellationToken)
    {
        while (true)
        {
            (MembersAnswer table, long now) = await ReadAllAsync(cancellationToken).ConfigureAwait(false);
            // After a conflict, the table is read again.
            if (Retirement(condition, table, now) is not { } retirement) return;
            await ExecuteAsync(retirement, cancellationToken).ConfigureAwait(false);
        }
    }

    /// <summary>The command that declares a node's first living silo dead; null if it has none.</summary>
    internal static UpdateRow? Retirement(string node, MembersAnswer table, long now) => Retirement(row => row.Node == node, table, now);

    private static UpdateRow? Retirement(Func<MembersRow, bool> condition, MembersAnswer table, long now) =>
        table.Rows.FirstOrDefault(row => condition(row) && row.Status != MembersRow.Dead) is not { } silo ? null : new UpdateRow
        {
            Request = Guid.NewGuid(), TableEtag = table.Etag, TableVersion = table.Version + 1, RowEtag = silo.Etag, Silo = silo.Silo,
            Node = silo.Node, Status = MembersRow.Dead, AliveAgeMs = Math.Max(0, now - silo.AliveMs),
            SignAgeMs = Math.Max(0, now - silo.SignMs), Entry = silo.Entry,
        };

    /// <summary>Records that this silo is stopping. Requests then have a timeout of half a second.</summary>
    public void Leave() => (IsLeaving, Timeout) = (true, FarewellTimeout);

    /// <summary>Waits without a time limit until the group answers.</summary>
    /// <param name="waiting">Called with the reason after each unsuccessful round of <see cref="Timeout"/>.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    public Task WaitAsync(Action<string> waiting, CancellationToken cancellationToken) =>
        RepeatAsync(() => ReadAllAsync(cancellationToken), waiting);

    /// <summary>Repeats idempotent work without a time limit, until the group has answered all its requests.</summary>
    /// <param name="work">The work. It ends the wait by any other exception.</param>
    /// <param name="waiting">Called with the reason after each unsuccessful attempt.</param>
    internal static async Task RepeatAsync(Func<Task> work, Action<string> waiting)
    {
        ArgumentNullException.ThrowIfNull(waiting);
        while (true)
        {
            try
            {
                await work().ConfigureAwait(false);
                return;
            }
            catch (ClusterException e) when (e.Error == ClusterError.MembersUnavailable)
            {
                waiting(e.Message);
            }
        }
    }

    private async Task<(MembersAnswer, long)> ReadAsync(byte[] query, CancellationToken cancellationToken)
    {
        PeerAnswer answer = await SendAsync(isQuery: true, query, cancellationToken).ConfigureAwait(false);
        return (MembersCodec.ReadAnswer(answer.Bytes), answer.LogTimeMs);
    }

    private async Task<PeerAnswer> SendAsync(bool isQuery, byte[] payload, CancellationToken cancellationToken)
    {
        string path = isQuery ? PeerProtocol.TableQuery : PeerProtocol.TablePath;
        Dictionary<string, PeerException> failures = [];
        long start = time.GetTimestamp();
        if (peers.HasSeeds) await peers.FindNodesAsync(cancellationToken).ConfigureAwait(false);
        for (TimeSpan pause = MinPause; ; pause = pause * 2 < MaxPause ? pause * 2 : MaxPause)
        {
            foreach (string node in Order())
            {
                for (string? next = node; next is not null;)
                {
                    (PeerAnswer? answer, next) = await AskAsync(next, path, payload, failures, cancellationToken).ConfigureAwait(false);
                    if (answer is { } found) return found;
                }

                if (time.GetElapsedTime(start) > Timeout) throw Unavailable(failures);
            }

            if (NeedsAListener && failures.Values.All(static failure => failure.Code == "Unreachable")) throw Unavailable(failures);
            await Task.Delay(pause, time, cancellationToken).ConfigureAwait(false);
        }
    }

    // One attempt. The second value is another node to ask immediately: the named leader, if it has not failed yet.
    private async Task<(PeerAnswer? Answer, string? Next)> AskAsync(string node, string path, byte[] payload, Dictionary<string, PeerException> failures, CancellationToken cancellationToken)
    {
        try
        {
            PeerAnswer answer = await peers.SendAsync(peers.TryFind(node) ?? throw new PeerException("Unreachable", "it was removed", null, null), HttpMethod.Post, path, payload, AttemptTimeout, cancellationToken).ConfigureAwait(false);
            _leader = node;
            return (answer, null);
        }
        catch (PeerException e)
        {
            // All nodes would refuse the request for the same reason.
            if (e.Code is nameof(Raft.Node.OutcomeStatus.Invalid) or "Forbidden") throw new ClusterException(ClusterError.WrongState, e.Message, e);
            if (_leader == node) _leader = null;
            // The leader was added later or has moved. The node that named it has its address.
            if (e.Leader is { } other && other != node && (peers.TryFind(other) is null || failures.ContainsKey(other)) && await LearnAsync(node, cancellationToken).ConfigureAwait(false))
                failures.Remove(other);
            bool isNew = e.Leader is { } hint && hint != node && peers.TryFind(hint) is not null && !failures.ContainsKey(hint);
            failures[node] = e;
            return (null, isNew ? e.Leader : null);
        }
    }

    // Returns whether the node had newer information.
    private async Task<bool> LearnAsync(string node, CancellationToken cancellationToken)
    {
        if (peers.TryFind(node) is not { } from) return false;
        long before = peers.Known.Version;
        try
        {
            peers.Learn(MembersCodec.ReadNodes((await peers.SendAsync(from, HttpMethod.Get, PeerProtocol.NodesPath, null, AttemptTimeout, cancellationToken).ConfigureAwait(false)).Bytes));
        }
        catch (Exception e) when (e is PeerException or InvalidDataException)
        {
            // Another node may answer.
        }

        return peers.Known.Version > before;
    }

    // The group's initial nodes come first. A member that was moved is on one of the others.
    private IEnumerable<string> Order()
    {
        string? leader = _leader;
        ClusterConfiguration now = peers.Configuration;
        IEnumerable<string> all = now.Nodes.OrderByDescending(node => now.Members.Contains(node.Name)).Select(static node => node.Name);
        return leader is null ? all : all.Where(node => node != leader).Prepend(leader);
    }

    private ClusterException Unavailable(Dictionary<string, PeerException> failures)
    {
        string said = string.Join("; ", failures.OrderBy(static failure => failure.Key, StringComparer.Ordinal).Select(failure => $"{failure.Key} at {peers.TryFind(failure.Key)?.PeerUri.Authority}: {failure.Value.Message.TrimEnd('.')}"));
        bool isOther = failures.Count > 0 && failures.Values.All(static failure => failure.Code == "OtherCluster");
        // The group of a cluster that has grown from one node may be on any nodes.
        string members = peers.Configuration is { Members.Count: 1, Nodes.Count: > 2 }
            ? "the nodes that hold it"
            : string.Join(", ", peers.Configuration.Members);
        return isOther
            ? new ClusterException(ClusterError.OtherCluster, $"The nodes at these addresses belong to another cluster ({said}). Correct the configuration.")
            : new ClusterException(ClusterError.MembersUnavailable, $"The membership table cannot be reached ({said}). A majority of {members} must be up.");
    }
}
