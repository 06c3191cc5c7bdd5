using System.Diagnostics.CodeAnalysis;
using Quorleans.Raft.Storage;

namespace Quorleans.Raft.Node;

// Requests of clients, of other members, and for the node's state.
public sealed partial class RaftNode
{
    /// <summary>The maximum number of requests in one message to another node.</summary>
    public const int MaximumBatchFrames = 256;

    /// <summary>Whether a group has a replica here.</summary>
    public bool HasGroup(string name) => _ports.ContainsKey(name);

    /// <summary>
    /// Proposes a command. The task completes when the command is applied here, or when this replica can no longer learn its outcome.
    /// </summary>
    /// <param name="incarnation">The group's incarnation, or 0 for any.</param>
    /// <param name="payload">The command, which the node copies.</param>
    /// <param name="notBefore">The earliest log time of the entry. If the group's log time is earlier, it is set forward.</param>
    /// <param name="isUrgent">Whether the cluster itself needs the command. It is not refused because of clients' load.</param>
    public Task<Outcome> ProposeAsync(string group, long incarnation, ReadOnlyMemory<byte> payload, LogTime notBefore = default, bool isUrgent = false)
    {
        payload = Options.Own(payload);
        if (!TryAdmit(group, incarnation, payload, isQuery: false, isUrgent, out ReplicaPort? port, out Outcome refusal)) return Task.FromResult(refusal);
        OutcomeSource source = new(_inbox.AnswerCompletions);
        _inbox.Post(new Proposal(port, payload, notBefore, isUrgent, source));
        return source.Task;
    }

    /// <summary>Proposes commands to several groups, which share one write to the log.</summary>
    /// <param name="timeout">The timeout for all outcomes. A group that cannot commit delays the others by this time at most.</param>
    /// <returns>A task for each command, in their order. Those that exceeded the timeout may still be running.</returns>
    public async Task<Task<Outcome>[]> ProposeBatchesAsync(IReadOnlyList<GroupBatch> batches, TimeSpan timeout)
    {
        ArgumentNullException.ThrowIfNull(batches);
        SubmissionBundle bundle = new(batches.Count, _inbox.AnswerCompletions);
        for (int i = 0; i < batches.Count; i++)
        {
            GroupBatch batch = batches[i] with { Payload = Options.Own(batches[i].Payload) };
            if (TryAdmit(batch.Group, batch.Incarnation, batch.Payload, isQuery: false, isUrgent: false, out ReplicaPort? port, out Outcome refusal))
                bundle.Set(i, new Proposal(port, batch.Payload, default, isUrgent: false, bundle.Add(i)));
            else bundle.Refuse(i, refusal);
        }

        if (bundle.IsEmpty) return bundle.Outcomes;
        _inbox.Post(bundle);
        await bundle.Ended.WaitAsync(timeout, Options.Time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!bundle.Ended.IsCompleted)
        {
            // If the node stops meanwhile, it has set all outcomes.
            await ((Task)_inbox.CallAsync(_ => bundle.EndWait())).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            await bundle.Ended.ConfigureAwait(false);
        }

        return bundle.Outcomes;
    }

    /// <summary>Answers a linearizable read.</summary>
    /// <param name="incarnation">The group's incarnation, or 0 for any.</param>
    /// <param name="payload">The request, which the node copies.</param>
    /// <param name="onFollower">Whether a follower may answer it. This relieves the leader of the look-up and costs a round trip.</param>
    /// <param name="isUrgent">Whether the cluster itself needs the answer. The read is not refused because of clients' load.</param>
    public Task<Outcome> QueryAsync(string group, long incarnation, ReadOnlyMemory<byte> payload, bool onFollower = false, bool isUrgent = false)
        => QueryAsync(group, incarnation, payload, witness: null, onFollower, isUrgent);

    /// <summary>This node's follower as a witness for reads that have already begun; null if it has none. Any thread may call it.</summary>
    internal ReadWitness? WitnessOf(string group) => _ports.GetValueOrDefault(group)?.Witness;

    /// <summary>Answers a linearizable read, without a round if this leader and the witness are a majority.</summary>
    internal Task<Outcome> QueryAsync(
        string group, long incarnation, ReadOnlyMemory<byte> payload, ReadWitness? witness, bool onFollower, bool isUrgent)
    {
        payload = Options.Own(payload);
        if (!TryAdmit(group, incarnation, payload, isQuery: true, isUrgent, out ReplicaPort? port, out Outcome refusal)) return Task.FromResult(refusal);
        OutcomeSource source = new(_inbox.AnswerCompletions);
        _inbox.Post(new Query(port, payload, onFollower, isUrgent, source) { Witness = witness });
        return source.Task;
    }

    /// <summary>Answers a linearizable read on this thread, if the loop is free and needs neither a message nor the disk.</summary>
    /// <param name="incarnation">The group's incarnation, or 0 for any.</param>
    /// <param name="payload">A short request, which <see cref="IStateMachine.Detach"/> would leave on the loop.</param>
    /// <returns>Null if a turn must answer or refuse the read.</returns>
    internal Outcome? TryQueryAtOnce(string group, long incarnation, ReadOnlyMemory<byte> payload, ReadWitness? witness = null) =>
        _ports.TryGetValue(group, out ReplicaPort? port) && (incarnation == 0 || port.Group.Incarnation == incarnation)
            ? _queryAtOnce(port, payload, witness)
            : null;

    /// <summary>
    /// Finds the replica, and admits a batch before validating it. Under overload most batches are refused here, which must be cheap.
    /// </summary>
    private bool TryAdmit(
        string group, long incarnation, ReadOnlyMemory<byte> payload, bool isQuery, bool isUrgent, [NotNullWhen(true)] out ReplicaPort? port, out Outcome refusal)
    {
        refusal = default;
        port = null;
        if (StopReason is { } stopped)
            refusal = new Outcome(OutcomeStatus.Unavailable, default, null, default, stopped);
        else if (!_ports.TryGetValue(group, out ReplicaPort? found) || (incarnation != 0 && found.Group.Incarnation != incarnation))
            refusal = new Outcome(OutcomeStatus.Unavailable, default, FindOther(group), default, $"Node {Options.Node} has no replica of {group}.");
        else if (!isQuery && payload.Length > Options.MaxCommandBytes)
            refusal = TooLarge(found, payload);
        else if (!(isQuery ? found.Reads : found.Writes).TryEnter(payload.Length, isUrgent))
            refusal = new Outcome(OutcomeStatus.Busy, default, null, default, TooMuchPending, found.RetryAfterMs);
        else if (found.Validate(payload, isQuery) is { } error)
            refusal = LetGo(isQuery ? found.Reads : found.Writes, payload.Length, error);
        else
            port = found;
        return port is not null;
    }

    private Outcome TooLarge(ReplicaPort port, ReadOnlyMemory<byte> command)
    {
        // The state machine may have a lower limit, which is then the one that its clients need to know.
        string error = port.Validate(command, isQuery: false) ?? Options.ExplainTooLarge(command.Length);
        return new Outcome(OutcomeStatus.Invalid, default, null, default, error);
    }

    private static Outcome LetGo(Admission admission, int bytes, string error)
    {
        admission.Leave(bytes);
        return new Outcome(OutcomeStatus.Invalid, default, null, default, error);
    }

    /// <summary>A node that may know the group, if this node's replica was removed: a different one for each call. Null if none is known.</summary>
    private string? FindOther(string group)
    {
        if (_ledger.Find(group) is not { Removed: true, Others: { Length: > 0 } others }) return null;
        string[] nodes = others.Split(' ');
        return nodes[(int)(Interlocked.Increment(ref _referrals) % (uint)nodes.Length)];
    }

    /// <summary>Handles another member's request.</summary>
    /// <param name="frame">The encoded request, which the node copies.</param>
    /// <returns>The encoded answer.</returns>
    /// <exception cref="RaftRefusedException">The request is for another cluster, group incarnation or member, or the node has stopped.</exception>
    public Task<byte[]> HandleAsync(string group, ReadOnlyMemory<byte> frame)
    {
        // Failed tasks are cheaper than exceptions, and a node without a replica refuses all requests of peers that expect one.
        if (StopReason is { } stopped) return Refusal(new RaftRefusedException(stopped));
        frame = Options.Own(frame);
        if (MessageCodec.IsJoin(frame, out GroupId joined) && joined.Name == group) return JoinAsync(joined, frame);
        if (!_ports.TryGetValue(group, out ReplicaPort? port)) return Refusal(new RaftRefusedException($"Node {Options.Node} has no replica of {group}."));
        MessageError error = MessageCodec.TryDecode(Options.ClusterId, port.Group, frame, out RaftMessage? message);
        return error == MessageError.None ? AnswerAsync(port, message!) : Refusal(new RaftRefusedException(error, Explain(port.Group, frame, error)));

        static Task<byte[]> Refusal(RaftRefusedException reason) => Task.FromException<byte[]>(reason);
    }

    private async Task<byte[]> AnswerAsync(ReplicaPort port, RaftMessage message)
    {
        if (message.To < port.Self && await _inbox.CallAsync(port, replica => replica.Core.AnswerToRemoved(message)).ConfigureAwait(false) is { } answer)
            return MessageCodec.Encode(Options.ClusterId, port.Group, answer);
        if (message.To != port.Self) throw new RaftRefusedException($"NotMember: {Options.Node} is member {port.Self} of {port.Group}, not {message.To}.");
        SingleRequest request = new(port, message, _inbox.AnswerCompletions);
        _inbox.Post(request);
        RaftMessage reply = await request.Answer.ConfigureAwait(false);
        return MessageCodec.Encode(Options.ClusterId, port.Group, reply);
    }

    /// <summary>Handles requests for several groups that arrived in one message, and returns all answers.</summary>
    /// <param name="frames">The encoded requests, which the node copies.</param>
    /// <returns>The encoded answers, in the requests' order; an empty one for each request that <see cref="HandleAsync"/> would have refused.</returns>
    /// <exception cref="RaftRefusedException">The node has stopped, or there are more than <see cref="MaximumBatchFrames"/> requests.</exception>
    public async Task<byte[][]> HandleBatchAsync(byte[][] frames)
    {
        ArgumentNullException.ThrowIfNull(frames);
        if (StopReason is { } stopped) throw new RaftRefusedException(stopped);
        if (frames.Length > MaximumBatchFrames) throw new RaftRefusedException($"Node {Options.Node} refuses {frames.Length} messages at once; {MaximumBatchFrames} are allowed.");
        InboundBundle bundle = new(frames.Length, _inbox.AnswerCompletions);
        Task<byte[]>?[] apart = new Task<byte[]>?[frames.Length];
        for (int i = 0; i < frames.Length; i++)
        {
            if (FindReceiver(frames[i]) is { } port && DecodeFor(port, frames[i]) is { } message) bundle.Add(i, port, message);
            else apart[i] = MessageCodec.TryReadGroup(frames[i], out GroupId group) ? HandleAsync(group.Name, frames[i]) : null;
        }

        if (!bundle.IsEmpty)
        {
            _inbox.Post(bundle);
            await bundle.Answered.ConfigureAwait(false);
        }

        byte[][] answers = new byte[frames.Length][];
        for (int i = 0; i < frames.Length; i++)
        {
            answers[i] = [];
            if (bundle[i] is { Answer: { } answer } request) answers[i] = MessageCodec.Encode(Options.ClusterId, request.Port.Group, answer);
            if (apart[i] is not { } other) continue;
            await ((Task)other).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (other.IsCompletedSuccessfully) answers[i] = other.Result;
        }

        return answers;
    }

    /// <summary>Handles another member's request like <see cref="HandleAsync"/>, and passes on the answer without waking another thread.</summary>
    /// <param name="frame">The encoded request, which the node copies.</param>
    /// <param name="number">The transport's number of the request.</param>
    /// <param name="answers">Receives the answer, once.</param>
    public void Handle(byte[] frame, long number, IAnswerSink answers)
    {
        ArgumentNullException.ThrowIfNull(frame);
        ArgumentNullException.ThrowIfNull(answers);
        if (StopReason is null && FindReceiver(frame) is { } port && DecodeFor(port, frame) is { } message)
            _inbox.Post(new LinkedRequest(port, message, Options.ClusterId, number, answers));
        else if (Pulse.Decode(Options.ClusterId, frame) is { } pulse) _inbox.Post(new PulseReceived(pulse, number, answers));
        else _ = HandleApartAsync(frame, number, answers);
    }

    private async Task HandleApartAsync(byte[] frame, long number, IAnswerSink answers)
    {
        byte[] answer = [];
        if (MessageCodec.TryReadGroup(frame, out GroupId group))
        {
            Task<byte[]> call = HandleAsync(group.Name, frame);
            await ((Task)call).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (call.IsCompletedSuccessfully) answer = call.Result;
        }

        answers.Answer(number, answer);
    }

    /// <summary>
    /// Calls a function that passes received messages to nodes. If the node's loop is free, the calling thread then runs it briefly, which is
    /// faster than waking another thread.
    /// </summary>
    /// <param name="deliver">Passes the messages to the nodes. Must be quick and must not wait.</param>
    public static void Deliver<T>(Action<T> deliver, T argument) => Deliver(deliver, argument, answersOnLoop: false);

    /// <inheritdoc cref="Deliver{T}(Action{T}, T)"/>
    /// <param name="deliver">Passes the messages to the nodes. Must be quick and must not wait.</param>
    /// <param name="answersOnLoop">
    /// Whether the tasks of requests that <paramref name="deliver"/> makes are completed on the node's loop, which saves waking another thread. What follows them must then be as
    /// quick as <paramref name="deliver"/>.
    /// </param>
    public static void Deliver<T>(Action<T> deliver, T argument, bool answersOnLoop)
    {
        ArgumentNullException.ThrowIfNull(deliver);
        LoopThread.Deliver(deliver, argument, answersOnLoop);
    }

    /// <summary>
    /// Calls a function that passes requests to a node. The node's loop completes their tasks, so what follows them must be quick.
    /// Unlike <see cref="Deliver{T}(Action{T}, T, bool)"/>, it never runs the loop on the calling thread, which may belong to a grain.
    /// </summary>
    /// <param name="request">Passes the requests to the node.</param>
    public static TResult AnswerOnLoop<T, TResult>(Func<T, TResult> request, T argument)
    {
        ArgumentNullException.ThrowIfNull(request);
        return LoopThread.AnswerOnLoop(request, argument);
    }

    private RaftMessage? DecodeFor(ReplicaPort port, byte[] frame)
    {
        MessageError error = MessageCodec.TryDecode(Options.ClusterId, port.Group, Options.Own(frame), out RaftMessage? message);
        return error == MessageError.None && message!.To == port.Self ? message : null;
    }

    private ReplicaPort? FindReceiver(byte[] frame)
    {
        ReadOnlySpan<byte> name = MessageCodec.GroupNameOf(frame);
        Span<char> text = stackalloc char[MessageCodec.MaximumGroupNameBytes];
        for (int i = 0; i < name.Length; i++) text[i] = (char)name[i];
        return _portsByName.TryGetValue(text[..name.Length], out ReplicaPort? port) ? port : null;
    }

    private string Explain(GroupId group, ReadOnlyMemory<byte> frame, MessageError error) => error == MessageError.NewerVersion
        ? $"Node {Options.Node} refuses a message for {group} of version {frame.Span[0]}; it understands {MessageCodec.OldestVersion} to {MessageCodec.NewestVersion}. Upgrade it."
        : $"Node {Options.Node} refuses a message for {group}: {error}.";

    /// <summary>
    /// The state of a replica, or null if this node has none of the group. It is also available for failed replicas and stopped nodes.
    /// </summary>
    public async Task<ReplicaState?> GetStateAsync(string group)
    {
        if (!_ports.TryGetValue(group, out ReplicaPort? port)) return null;
        if (StopReason is null)
        {
            // Post to the node's loop and not to the replica, because a failed replica refuses its events.
            Task<ReplicaState> state = _inbox.CallAsync(loop => loop.Describe(port));
            await ((Task)state).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (state.IsCompletedSuccessfully) return state.Result;
        }

        if (port.LastState is null) await _ended.ConfigureAwait(false);
        return port.LastState;
    }

    /// <summary>Calls a function with a group's state machine on the loop, so that the state machine does not change meanwhile.</summary>
    /// <param name="look">Receives the state machine, whether this replica is the leader, and the group's log time. Must be quick.</param>
    /// <exception cref="RaftRefusedException">There is no running replica of the group.</exception>
    public Task<T> LookAsync<T>(string group, Func<IStateMachine, bool, LogTime, T> look)
    {
        ArgumentNullException.ThrowIfNull(look);
        if (StopReason is { } stopped) return Task.FromException<T>(new RaftRefusedException(stopped));
        return _ports.TryGetValue(group, out ReplicaPort? port)
            ? _inbox.CallAsync(port, replica => replica.Health.HasNoState
                ? throw new RaftRefusedException(replica.Damage!)
                : look(replica.Machine, replica.Core.Role == RaftRole.Leader, replica.Core.Now))
            : Task.FromException<T>(new RaftRefusedException($"Node {Options.Node} has no replica of {group}."));
    }

    /// <summary>
    /// Transfers a group's leadership to the member on another node. Returns when the transfer has begun. The state shows the new leader.
    /// </summary>
    /// <param name="node">The node of the next leader.</param>
    public Task<TransferStatus> TransferLeadershipAsync(string group, string node)
    {
        if (!_ports.TryGetValue(group, out ReplicaPort? port)) return Task.FromResult(TransferStatus.NotLeader);
        return _inbox.CallAsync(port, replica =>
        {
            foreach (Member member in replica.Core.Membership.All())
                if (member.Node == node) return replica.Core.TransferLeadership(member.Id);
            return replica.Core.Role == RaftRole.Leader ? TransferStatus.NotVoter : TransferStatus.NotLeader;
        });
    }

    /// <summary>Sets a group's log time forward, if this node leads the group and its log time is earlier.</summary>
    /// <param name="time">The log time of another group, whose deadlines must keep their meaning here.</param>
    public void RaiseTime(string group, LogTime time)
    {
        if (StopReason is not null || !_ports.TryGetValue(group, out ReplicaPort? port)) return;
        _ = _inbox.CallAsync(port, replica =>
        {
            replica.Core.RaiseTime(time);
            return true;
        });
    }

    /// <inheritdoc cref="Replica.AcceptLoss"/>
    internal Task<(string? Refusal, LostRange[]? Dropped)> AcceptLossAsync(string group) =>
        _ports.TryGetValue(group, out ReplicaPort? port)
            ? _inbox.CallAsync(port, static replica => replica.AcceptLoss())
            : Task.FromResult<(string?, LostRange[]?)>(($"Node {Options.Node} has no replica of {group}.", null));

    /// <summary>Whether the log has no space for even the smallest write.</summary>
    public Task<bool> IsDiskExhaustedAsync() =>
        _inbox.CallAsync(static loop => loop.Log.State is LogState.Open or LogState.Full && !loop.Log.HasRoom(LogEntry.Overhead));
}
