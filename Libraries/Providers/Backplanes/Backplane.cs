namespace Quorleans.Providers.Backplanes;

/// <summary>
/// Carries messages from this process to all others of the application, in order and each at most once. It stores nothing, and knows
/// neither Orleans' runtime nor the meaning of the bytes. Thread-safe. See docs/internals/decisions/0082-signalr-backplane.md.
/// </summary>
/// <param name="call">Sends a batch to an address, and returns the answer of <see cref="Receive"/> there.</param>
/// <param name="receiver">Gets the messages of the others.</param>
/// <param name="drops">Records dropped messages.</param>
/// <param name="time">The clock.</param>
internal sealed partial class Backplane(
    Func<string, Batch, Task<long>> call, IBackplaneReceiver receiver, DropLog drops, TimeProvider time)
{
    /// <summary>The interval at which the owner calls <see cref="Tick"/>.</summary>
    public static readonly TimeSpan TickInterval = TimeSpan.FromSeconds(1);

    /// <summary>The time after which a call counts as failed.</summary>
    public static readonly TimeSpan CallTimeout = TimeSpan.FromSeconds(2);

    /// <summary>The time without a sign of life after which a process without a lease is gone.</summary>
    public static readonly TimeSpan Silence = TimeSpan.FromSeconds(10);

    // The receiver answers after it has delivered a batch, and one message may be for thousands of connections.
    private const int BatchMessages = 256;
    private const int RememberedPeers = 4096, LongestBackoff = 4;
    private readonly Lock _lock = new();
    private readonly Dictionary<string, Peer> _peers = [];
    private readonly List<Peer> _active = [], _gone = [];
    private HashSet<string> _listed = [];
    private SendQueue? _early;
    private string _address = "";
    private bool _hasJoined, _isLeaving;

    /// <summary>The limit of each process's queue. The queues share the bytes of a message.</summary>
    public long QueueBytes { get; init; } = 32 << 20;

    /// <summary>The bytes of a batch with more than one message.</summary>
    public int BatchBytes { get; init; } = 1 << 20;

    /// <summary>Starts a sender outside of the caller's grain, request context and trace.</summary>
    public Action<Action> Start { get; init; } = static work => ThreadPool.UnsafeQueueUserWorkItem(static one => one(), work, false);

    /// <summary>The addresses of the other processes.</summary>
    public string[] Peers
    {
        get
        {
            lock (_lock) return [.. _active.Select(static peer => peer.Address)];
        }
    }

    /// <summary>Sets the processes that have a lease. The first call sends the messages that have waited for it.</summary>
    /// <param name="self">The address of this process.</param>
    /// <param name="listed">The addresses, with or without that one.</param>
    /// <returns>The end of the next call to each process. A process that has answered it sends its later messages here, too.</returns>
    public Task SetProcesses(string self, IEnumerable<string> listed)
    {
        lock (_lock)
        {
            (_address, _listed) = (self, [.. listed.Where(address => address != self)]);
            foreach (string address in _listed) Activate(Find(address));
            byte[][] early = _early?.Peek(int.MaxValue, int.MaxValue) ?? [];
            (_early, _hasJoined) = (null, true);
            foreach (Peer peer in _active)
                foreach (byte[] message in early) Enqueue(peer, message);
            Task greeted = Task.WhenAll(_active.ConvertAll(static peer => peer.WaitForAttempt()));
            foreach (Peer peer in _active) Wake(peer);
            return greeted;
        }
    }

    /// <summary>Queues a message for all other processes.</summary>
    /// <returns>
    /// A task that is incomplete only while the queue of a process that answers is more than half full. A loop that awaits it is slowed
    /// instead of overflowing the queue.
    /// </returns>
    public Task Broadcast(byte[] message)
    {
        lock (_lock)
        {
            if (!_hasJoined)
            {
                int dropped = (_early ??= new SendQueue(QueueBytes)).Add(message);
                drops.Add(dropped, "queue", static () => "This process has not yet read the list of the others from the store.");
                return Task.CompletedTask;
            }

            if (_isLeaving) ReportLateMessage();
            List<Peer>? congested = null;
            foreach (Peer peer in _active)
            {
                Enqueue(peer, message);
                if (IsCongested(peer)) (congested ??= []).Add(peer);
            }

            return congested is null ? Task.CompletedTask : Task.WhenAll(congested.ConvertAll(WaitForRoomAsync));
        }
    }

    /// <summary>Queues a message for a process that has sent one.</summary>
    public void Send(string address, byte[] message)
    {
        lock (_lock)
        {
            Peer peer = Find(address);
            Enqueue(peer, message);
            // The message has used a number, so a process that comes back learns of the gap.
            if (!peer.IsActive) peer.Queue.Clear();
        }
    }

    /// <summary>Takes a batch of another process. Calls must not overlap.</summary>
    /// <returns>The highest number that has come from that process. For a batch to relay, whether this process does so: 1 or 0.</returns>
    public long Receive(Batch batch)
    {
        if (batch.RelayTo is { } address) return TryTakeToRelay(address, batch with { RelayTo = null }) ? Relays : 0;
        Peer peer;
        lock (_lock)
        {
            peer = Find(batch.Sender);
            Activate(peer);
            peer.HeardAt = time.GetTimestamp();
            if (peer.Failure is not null && !batch.IsLast) Wake(peer);
        }

        if (batch.First > peer.Received + 1)
        {
            peer.Received = batch.First - 1;
            receiver.OnGap(batch.Sender);
        }

        // A repeated or delayed batch begins with messages that were delivered.
        while (peer.Received + 1 - batch.First is var next && next < batch.Messages.Length)
        {
            peer.Received++;
            receiver.OnMessage(batch.Sender, batch.Messages[next]);
        }

        if (batch.IsLast) End(peer);
        return peer.Received;
    }

    /// <summary>Gives up the processes that are gone, repeats failed calls, and sends an empty batch to each idle process.</summary>
    /// <remarks>An Orleans client connects to a restarted gateway only when it sends. Without empty batches it would become deaf.</remarks>
    public void Tick()
    {
        List<Peer> gone;
        lock (_lock)
        {
            if (!_hasJoined) return;
            // Leases also end while the store has no majority. Processes that hear each other do not depend on them.
            gone = _active.FindAll(peer => !_listed.Contains(peer.Address) && time.GetElapsedTime(peer.HeardAt) >= Silence);
            foreach (Peer peer in gone)
            {
                drops.Add(Deactivate(peer), "process", () => $"The process {peer.Address} has lost its lease and does not answer.");
            }

            foreach (Peer peer in _active)
                if (--peer.TicksToWait <= 0) Wake(peer);
        }

        foreach (Peer peer in gone) receiver.OnGone(peer.Address);
    }

    private async Task<(long Received, Exception? Failure)> TryCallAsync(string address, Batch batch)
    {
        try
        {
            return (await call(address, batch).WaitAsync(CallTimeout, time).ConfigureAwait(false), null);
        }
        catch (Exception e)
        {
            return (0, e);
        }
    }

    private bool IsCongested(Peer peer) => peer.Failure is null && peer.Queue.Bytes > QueueBytes / 2;

    private async Task WaitForRoomAsync(Peer peer)
    {
        while (true)
        {
            Task attempt;
            lock (_lock)
            {
                if (!IsCongested(peer)) return;
                attempt = peer.WaitForAttempt();
            }

            await attempt.ConfigureAwait(false);
        }
    }

    private Peer Find(string address)
    {
        if (!_peers.TryGetValue(address, out Peer? peer)) _peers[address] = peer = new Peer(address, QueueBytes);
        return peer;
    }

    private void Activate(Peer peer)
    {
        if (peer.IsActive || peer.HasEnded || _isLeaving) return;
        (peer.IsActive, peer.HeardAt, peer.Failure) = (true, time.GetTimestamp(), null);
        _gone.Remove(peer);
        _active.Add(peer);
    }

    // The peer's numbers are kept, because a process that was only frozen repeats its last batch.
    private int Deactivate(Peer peer)
    {
        if (!peer.IsActive) return 0;
        peer.IsActive = false;
        peer.EndAttempt();
        _active.Remove(peer);
        _gone.Add(peer);
        if (_gone.Count > RememberedPeers)
        {
            _peers.Remove(_gone[0].Address);
            _gone.RemoveAt(0);
        }

        int dropped = peer.Queue.Clear() + peer.Relayed.Sum(static batch => batch.Messages.Length);
        peer.Relayed.Clear();
        return dropped;
    }

    // A process that stops has closed its connections, so its remaining messages are no loss.
    private void End(Peer peer)
    {
        lock (_lock)
        {
            peer.HasEnded = true;
            Deactivate(peer);
        }

        receiver.OnGone(peer.Address);
    }

    private void Enqueue(Peer peer, byte[] message)
    {
        if (peer.Queue.Add(message) is > 0 and int dropped) ReportOverflow(peer, dropped);
        if (peer.Failure is null) Wake(peer);
    }

    private void ReportOverflow(Peer peer, int dropped) => drops.Add(dropped, "queue", () =>
        $"The queue for the process {peer.Address} has reached {QueueBytes >> 20} MiB. " + (peer.Failure is { } failure
            ? $"The process does not answer ({failure.GetType().Name}: {failure.Message.Split('\n')[0]})."
            : "This process sends faster than that one delivers; await each send."));

    private void Wake(Peer peer)
    {
        if (peer.IsSending || !peer.IsActive || !_hasJoined) return;
        peer.IsSending = true;
        StartSending(peer);
    }

    private void StartSending(Peer peer) => Start(() => _ = SendAsync(peer));

    private async Task SendAsync(Peer peer)
    {
        for (bool hasMore = true; hasMore;)
        {
            Batch batch = MakeBatch(peer);
            (long received, Exception? failure) = await TryCallAsync(peer.Address, batch).ConfigureAwait(false);
            hasMore = Finish(peer, batch, received, failure);
        }
    }

    private Batch MakeBatch(Peer peer)
    {
        lock (_lock)
        {
            // Orleans keeps each unanswered call in memory. So a process that has not answered gets empty batches until it does.
            if (peer.Failure is not null) return new Batch(_address, peer.Queue.First, [], IsLast: false);
            if (peer.Relayed is [var relayed, ..]) return relayed;
            return new Batch(_address, peer.Queue.First, peer.Queue.Peek(BatchMessages, BatchBytes), IsLast: false);
        }
    }

    // Returns whether the next batch follows at once. After a failure it follows at a tick.
    private bool Finish(Peer peer, Batch sent, long received, Exception? failure)
    {
        lock (_lock)
        {
            // Orleans logs each call to a dead process several times. A process that is back ends this pause with its own batch.
            peer.Backoff = failure is null ? 0 : Math.Min(peer.Backoff + 1, LongestBackoff);
            (peer.Failure, peer.TicksToWait) = (failure, peer.Backoff);
            if (failure is null)
            {
                peer.HeardAt = time.GetTimestamp();
                if (sent.Sender == _address) peer.Queue.Acknowledge(received);
                else peer.Relayed.Remove(sent);
            }

            peer.EndAttempt();
            bool hasMore = peer.Queue.Count > 0 || peer.Relayed.Count > 0;
            return peer.IsSending = peer.IsActive && failure is null && hasMore;
        }
    }
}
