using System.Text.Json;
using Quorleans.Grains.Raft;
using Quorleans.KeyValue;
using Quorleans.KeyValue.Members;
using Quorleans.Raft.Node;
using Quorleans.Raft.Storage;

namespace Quorleans.Hosting;

/// <summary>
/// Answers the requests of <see cref="PeerProtocol"/>. Requests from other processes come through <see cref="PeerServer"/>; requests from this
/// process come directly.
/// </summary>
/// <param name="peers">Has the list of nodes.</param>
/// <param name="bootstrap">Answers requests about the cluster's creation.</param>
internal sealed class PeerService(PeerClient peers, Bootstrapper bootstrap)
{
    // The group is created only once, with the cluster, so it has no other incarnation.
    private const long Incarnation = 1;

    /// <summary>The node, or null while it is not open.</summary>
    public RaftNode? Raft { get; set; }

    /// <summary>Returns the node for clients' calls; null while it is not open.</summary>
    public Func<NodeService?> Node { get; init; } = static () => null;

    /// <summary>Checks the users; null if the cluster has none.</summary>
    public Authenticator? Users { get; init; }

    /// <summary>Receives the notices of stopping silos; null if this node takes none.</summary>
    public StopNotices? StopNotices { get; init; }

    /// <summary>Registers nodes that join; null if this node does not.</summary>
    public NodeRegistrar? Registrar { get; init; }

    /// <summary>Handles beacons; null if this node does not.</summary>
    public BeaconReceiver? Beacons { get; init; }

    /// <summary>Answers a request.</summary>
    /// <param name="method">GET or POST.</param>
    /// <param name="pathAndQuery">The path, with its query.</param>
    /// <param name="body">The body; empty if there is none.</param>
    /// <param name="sender">The origin of the request. Default: this process.</param>
    /// <exception cref="PeerException">The request is refused. <see cref="PeerException.Code"/> determines the HTTP status.</exception>
    public async Task<PeerAnswer> AnswerAsync(HttpMethod method, string pathAndQuery, byte[] body, PeerSender sender = default)
    {
        int mark = pathAndQuery.IndexOf('?', StringComparison.Ordinal);
        string path = mark < 0 ? pathAndQuery : pathAndQuery[..mark];
        string query = mark < 0 ? "" : pathAndQuery[(mark + 1)..];
        bool isPost = method == HttpMethod.Post;
        return path switch
        {
            PeerProtocol.RaftPath when isPost => new PeerAnswer(await HandleRaftAsync(body).ConfigureAwait(false), 0),
            PeerProtocol.TablePath when isPost => await HandleTableAsync(query == "query=true", body).ConfigureAwait(false),
            PeerProtocol.NodesPath when !isPost => new PeerAnswer(MembersCodec.Encode(peers.Known), 0),
            PeerProtocol.AddressesPath when !isPost => Answer(NodeAddresses.Of(peers.Configuration)),
            PeerProtocol.BootstrapPath when !isPost => Answer(bootstrap.Report()),
            PeerProtocol.BootstrapPath => await PrepareAsync(query).ConfigureAwait(false),
            PeerProtocol.StoppingPath when isPost && StopNotices is { } notices => Answer(notices.Receive(Read<StopNotice>(body))),
            PeerProtocol.CutPath when isPost && NodeFor(sender) is { } node =>
                Answer(await node.Captures.CutAsync(Read<string>(body), 0).ConfigureAwait(false)),
            PeerProtocol.ChangesPath when isPost && NodeFor(sender) is { } node =>
                new PeerAnswer((await ArchivedNodes.AnswerAsync(node, body).ConfigureAwait(false)).ToArray(), 0),
            PeerProtocol.JoinPath when isPost && Registrar is { } registrar =>
                Answer(await registrar.AdmitAsync(Read<JoinRequest>(body), sender).ConfigureAwait(false)),
            PeerProtocol.BeaconPath when isPost && Beacons is { } receiver =>
                Answer(await Task.Run(() => receiver.Receive(Read<Beacon>(body), sender)).ConfigureAwait(false)),
            _ => throw new PeerException("NoPeer", $"a peer port has no {method} {path}", null, null),
        };
    }

    /// <summary>Checks whether a client may send a request. A client may read everything except users, and change the list of nodes.</summary>
    /// <param name="method">GET or POST.</param>
    /// <param name="pathAndQuery">The path, with its query.</param>
    /// <param name="body">The body.</param>
    /// <param name="credentials">The client's credentials.</param>
    /// <returns>The error message, or null if the request is allowed.</returns>
    public async ValueTask<string?> RefuseClientAsync(string method, string pathAndQuery, ReadOnlyMemory<byte> body, string? credentials)
    {
        if (method == HttpMethod.Get.Method || (pathAndQuery == PeerProtocol.TableQuery && !MembersCodec.IsReadUsers(body.Span))) return null;
        if (pathAndQuery != PeerProtocol.TablePath || MembersCodec.TryReadCommand(body) is not (AddNode or RemoveNode or PlaceNode)) return "only a node may send this request, and the certificate is a client's";
        // Until the node has read the users, it cannot tell whether the client needs one.
        if (Users is { Secret: null }) throw new PeerException("Starting", "this node is still starting", null, null);
        return Users is null ? null : await Users.RefuseAsync(credentials, UserRole.Operate).ConfigureAwait(false);
    }

    private static PeerAnswer Answer<T>(T answer) => new(JsonSerializer.SerializeToUtf8Bytes(answer, PeerProtocol.Json), 0);

    private static T Read<T>(byte[] body)
    {
        try
        {
            return JsonSerializer.Deserialize<T>(body, PeerProtocol.Json) ?? throw new JsonException("It is null.");
        }
        catch (JsonException cause)
        {
            throw new PeerException("Invalid", $"the request is malformed: {cause.Message}", null, cause);
        }
    }

    // An application that secures only Orleans' connections has an open peer port, which must not give out its data.
    private NodeService? NodeFor(PeerSender sender) => Raft is not null && (sender.HasTls || !peers.HasApplicationTls) ? Node() : null;

    private async Task<byte[]> HandleRaftAsync(byte[] frame)
    {
        if (Raft is not { } raft) throw new PeerException("Starting", "this node is still starting", null, null);
        try
        {
            return await raft.HandleAsync(GroupNames.Members, frame).ConfigureAwait(false);
        }
        catch (RaftRefusedException refusal)
        {
            throw new PeerException("Refused", refusal.Message, null, refusal);
        }
    }

    private async Task<PeerAnswer> HandleTableAsync(bool isQuery, byte[] payload)
    {
        if (Raft is not { } raft)
        {
            string reason = bootstrap.Waiting is { } waiting ? $"this node is waiting {waiting}" : "this node is still starting";
            throw new PeerException("Starting", reason, null, null);
        }

        if (payload.Length > MembersLimits.MaxRequestBytes) throw new PeerException("TooLarge", $"the request has {payload.Length} bytes; the limit is {MembersLimits.MaxRequestBytes}", null, null);
        if (RaiseVersion.Is(payload)) throw new PeerException("Invalid", "only the group's leader can raise the cluster version", null, null);
        Outcome outcome = isQuery
            ? await raft.QueryAsync(GroupNames.Members, Incarnation, payload, isUrgent: true).ConfigureAwait(false)
            : await raft.ProposeAsync(GroupNames.Members, Incarnation, payload, isUrgent: true).ConfigureAwait(false);
        if (outcome.Status == OutcomeStatus.Ok) return new PeerAnswer(outcome.Result.ToArray(), outcome.Time.Milliseconds);
        string? leader = outcome.Leader is { Length: > 0 } known ? known : null;
        throw new PeerException(outcome.Status.ToString(), outcome.Error ?? (leader is null ? "it knows no leader" : $"its leader is {leader}, as far as it knows"), leader, null);
    }

    private async Task<PeerAnswer> PrepareAsync(string query)
    {
        Dictionary<string, string> values = query.Split('&').Select(static part => part.Split('=', 2)).Where(static part => part.Length == 2)
            .DistinctBy(static part => part[0]).ToDictionary(static part => part[0], static part => Uri.UnescapeDataString(part[1]));
        if (!Guid.TryParse(values.GetValueOrDefault("id"), out Guid id) || id == Guid.Empty) throw new PeerException("Invalid", "the request names no cluster id", null, null);
        try
        {
            // Runs on another thread, because it writes and syncs a file.
            return Answer(await Task.Run(() => bootstrap.Prepare(id, values.GetValueOrDefault("by") ?? "")).ConfigureAwait(false));
        }
        catch (Exception e) when (e is ClusterException or NodeDirectoryException or DiskException)
        {
            throw new PeerException("Refused", e.Message, null, e);
        }
    }
}
