namespace Quorleans.Raft.Node;

/// <summary>
/// Sends a node's requests to the others. Those of all groups share a message, because the cost of replication is the number of messages,
/// not of bytes. Only the turns of the loop call this class, so answers return through the inbox.
/// </summary>
internal sealed class PeerRequests(
    RaftNodeOptions options, TurnClock clock, IRaftTransport transport, NodeInbox inbox, TrafficStatistics traffic)
{
    // Orleans limits a message to 8 MiB. A larger request is sent by itself.
    private const int MaximumBundleBytes = 2 << 20;

    private readonly List<Bundle> _bundles = [];
    private volatile bool _transportHasBatches = true;

    /// <summary>Whether requests wait for a busy node. <see cref="Flush"/> must then be called at each tick.</summary>
    internal bool AreWaiting => _bundles.Exists(static bundle => bundle.Requests.Count > 0);

    private TimeSpan LeaseTime => options.LeaseReads ? options.LeaseClock() : TimeSpan.Zero;

    internal void Add(Replica replica, RaftMessage message)
    {
        if (!replica.Core.Membership.TryGet(message.To, out Member to)) inbox.Post(new Undelivered(replica, message));
        else if (message.Kind == MessageKind.AppendEntries && _transportHasBatches && transport.CanBatch(replica.Group))
            BundleOf(to.Node, message.Entries.Length > 0).Requests.Add(new Outbound(replica, to, message));
        else _ = SendAsync(new Outbound(replica, to, message), bundled: null);
    }

    private Bundle BundleOf(string node, bool hasEntries)
    {
        foreach (Bundle known in _bundles)
            if (known.HasEntries == hasEntries && known.Node == node) return known;
        Bundle bundle = new(node, hasEntries);
        _bundles.Add(bundle);
        return bundle;
    }

    /// <summary>Sends the requests of a turn. Those for a busy node wait for its last answer, so that the groups keep in step.</summary>
    internal void Flush()
    {
        foreach (Bundle bundle in _bundles)
        {
            if (bundle.Requests.Count == 0 || IsHeld(bundle)) continue;
            SendInParts(bundle);
            bundle.Requests.Clear();
        }
    }

    private bool IsHeld(Bundle bundle)
    {
        int holdTicks = BatchingDelays.PeerHoldTicks(bundle.RoundTrips.QueuedMs, options.Raft.TickMilliseconds, clock.HeartbeatTicks);
        return bundle.Newest is { } call && clock.Ticks - call.SentTick < holdTicks;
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

        void SendPart(int from, int to)
        {
            Call call = bundle.Newest = new Call(bundle, clock.Ticks, clock.TurnStarted);
            _ = to - from == 1 ? SendAsync(requests[from], call) : SendBatchAsync([.. requests.GetRange(from, to - from)], call);
        }
    }

    private async Task SendAsync(Outbound request, Call? bundled)
    {
        traffic.Sent(1);
        (ReplicaPort port, Member to, RaftMessage message) = request;
        TimeSpan sent = LeaseTime;
        NodeEvent? outcome = null;
        try
        {
            Task<byte[]> call = transport.SendAsync(port.Group, to, message.Kind, Encode(request));
            // While a peer is down, every request to it fails. An exception for each would cost more than the rest of the request.
            await ((Task)call).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (call.IsCompletedSuccessfully && ReadAnswer(request, call.Result) is { } answer)
                outcome = new ReplyReceived(port, answer, sent);
        }
        catch (Exception)
        {
            // Raft treats an unreachable peer, a refusal and a timeout alike.
        }

        outcome ??= new Undelivered(port, message);
        inbox.Post(bundled?.EndWith([outcome]) ?? outcome);
    }

    private async Task SendBatchAsync(Outbound[] requests, Call bundled)
    {
        traffic.Sent(requests.Length);
        NodeEvent[] outcomes = new NodeEvent[requests.Length];
        TimeSpan sent = LeaseTime;
        try
        {
            GroupFrame[] frames = Array.ConvertAll(requests, request => new GroupFrame(request.Port.Group, Encode(request)));
            Task<byte[][]> call = transport.SendBatchAsync(requests[0].To.Node, frames);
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
        inbox.Post(bundled.EndWith(outcomes));
    }

    private byte[] Encode(Outbound request) => MessageCodec.Encode(options.ClusterId, request.Port.Group, request.Message);

    private RaftMessage? ReadAnswer(Outbound request, byte[] frame) =>
        MessageCodec.TryDecode(options.ClusterId, request.Port.Group, options.Own(frame), out RaftMessage? answer) == MessageError.None
        && answer!.To == request.Port.Self && answer.From == request.Message.To ? answer : null;

    private readonly record struct Outbound(ReplicaPort Port, Member To, RaftMessage Message);

    /// <summary>
    /// The unsent requests to one node. Requests with entries are answered after the receiver's sync, others at once. The two kinds are
    /// never mixed, because a heartbeat must not wait for a disk.
    /// </summary>
    private sealed record Bundle(string Node, bool HasEntries)
    {
        internal List<Outbound> Requests { get; } = [];

        internal RoundTrips RoundTrips { get; } = new();

        /// <summary>The last message, until it has ended.</summary>
        internal Call? Newest { get; set; }
    }

    /// <summary>A message, and then its outcomes. They are one event, so that the resulting requests share a message again.</summary>
    private sealed class Call(Bundle bundle, long sentTick, long sentAt) : NodeEvent
    {
        private NodeEvent[] _outcomes = [];

        internal long SentTick => sentTick;

        internal Call EndWith(NodeEvent[] outcomes)
        {
            _outcomes = outcomes;
            return this;
        }

        internal override void Run(NodeLoop loop)
        {
            if (bundle.Newest == this) bundle.Newest = null;
            if (_outcomes[0] is ReplyReceived) bundle.RoundTrips.Add(loop.Options.Time.GetElapsedTime(sentAt).TotalMilliseconds);
            foreach (NodeEvent outcome in _outcomes) outcome.Run(loop);
        }

        internal override void Abandon(string reason)
        {
            foreach (NodeEvent outcome in _outcomes) outcome.Abandon(reason);
        }
    }
}
