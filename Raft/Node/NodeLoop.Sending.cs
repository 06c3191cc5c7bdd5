namespace Quorleans.Raft.Node;

// Requests to other nodes. All groups' requests to a node in one turn share a message, because the cost of replication in many groups is the number
// of messages, not of bytes.
internal sealed partial class NodeLoop
{
    // Orleans limits a message to 8 MiB. A larger request is sent by itself.
    private const int MaximumBundleBytes = 2 << 20;

    private readonly List<Bundle> _bundles = [];
    private volatile bool _transportHasBatches = true;

    private readonly record struct Outbound(ReplicaPort Port, Member To, RaftMessage Message);

    /// <summary>
    /// This turn's requests to one node. Requests with entries are answered after the receiver's sync, others at once. The two kinds are never mixed,
    /// because a heartbeat must not wait for a disk.
    /// </summary>
    private sealed record Bundle(string Node, bool HasEntries)
    {
        internal List<Outbound> Requests { get; } = [];
    }

    internal void SendRequest(Replica replica, RaftMessage message)
    {
        if (!replica.Core.Membership.TryGet(message.To, out Member to)) _inbox.Post(new Undelivered(replica, message));
        else if (message.Kind == MessageKind.AppendEntries && _transportHasBatches && _transport.CanBatch(replica.Group))
            BundleOf(to.Node, message.Entries.Length > 0).Requests.Add(new Outbound(replica, to, message));
        else _ = SendAsync(new Outbound(replica, to, message));
    }

    private Bundle BundleOf(string node, bool hasEntries)
    {
        foreach (Bundle known in _bundles)
            if (known.HasEntries == hasEntries && known.Node == node) return known;
        Bundle bundle = new(node, hasEntries);
        _bundles.Add(bundle);
        return bundle;
    }

    private void SendBundles()
    {
        foreach (Bundle bundle in _bundles)
        {
            if (bundle.Requests.Count == 1) _ = SendAsync(bundle.Requests[0]);
            else if (bundle.Requests.Count > 1) SendInParts(bundle);
            bundle.Requests.Clear();
        }
    }

    private void SendInParts(Bundle bundle)
    {
        List<Outbound> requests = bundle.Requests;
        int first = 0, bytes = 0;
        for (int i = 0; i < requests.Count; i++)
        {
            int size = LogEntries.SizeOf(requests[i].Message.Entries);
            if (i > first && (bytes + size > MaximumBundleBytes || i - first == RaftNode.MaximumBatchFrames))
            {
                SendPart(first, i);
                (first, bytes) = (i, 0);
            }

            bytes += size;
        }

        SendPart(first, requests.Count);

        void SendPart(int from, int to) =>
            _ = to - from == 1 ? SendAsync(requests[from]) : SendBatchAsync(bundle.Node, requests.GetRange(from, to - from).ToArray());
    }

    private async Task SendAsync(Outbound request)
    {
        _traffic.Sent(1);
        (ReplicaPort port, Member to, RaftMessage message) = request;
        TimeSpan sent = LeaseTime;
        try
        {
            byte[] frame = MessageCodec.Encode(Options.ClusterId, port.Group, message);
            Task<byte[]> call = _transport.SendAsync(port.Group, to, message.Kind, frame);
            // While a peer is down, every request to it fails. An exception for each would cost more than the rest of the request.
            await ((Task)call).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (call.IsCompletedSuccessfully && ReadAnswer(request, call.Result) is { } answer)
            {
                _inbox.Post(new ReplyReceived(port, answer, sent));
                return;
            }
        }
        catch (Exception)
        {
            // Raft treats an unreachable peer, a refusal and a timeout alike.
        }

        _inbox.Post(new Undelivered(port, message));
    }

    private async Task SendBatchAsync(string node, Outbound[] requests)
    {
        _traffic.Sent(requests.Length);
        NodeEvent[] outcomes = new NodeEvent[requests.Length];
        TimeSpan sent = LeaseTime;
        try
        {
            GroupFrame[] frames = Array.ConvertAll(requests, request => new GroupFrame(request.Port.Group, MessageCodec.Encode(Options.ClusterId, request.Port.Group, request.Message)));
            Task<byte[][]> call = _transport.SendBatchAsync(node, frames);
            await ((Task)call).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            // The transport has only SendAsync. This first batch counts as lost, and Raft repeats its requests one by one.
            if (call.Exception?.InnerException is NoBatchesException) _transportHasBatches = false;
            if (call.IsCompletedSuccessfully && call.Result.Length == requests.Length)
                for (int i = 0; i < requests.Length; i++)
                    if (ReadAnswer(requests[i], call.Result[i]) is { } answer)
                        outcomes[i] = new ReplyReceived(requests[i].Port, answer, sent);
        }
        catch (Exception)
        {
            // As above, for each request.
        }

        for (int i = 0; i < requests.Length; i++) outcomes[i] ??= new Undelivered(requests[i].Port, requests[i].Message);
        // Post one event, so that the requests that result from it share a message again.
        _inbox.Post(new EventBatch(outcomes));
    }

    private RaftMessage? ReadAnswer(Outbound request, byte[] frame) =>
        MessageCodec.TryDecode(Options.ClusterId, request.Port.Group, Options.Own(frame), out RaftMessage? answer) == MessageError.None
        && answer!.To == request.Port.Self && answer.From == request.Message.To ? answer : null;
}
