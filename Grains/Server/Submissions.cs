using Quorleans.GrainInterfaces;
using Quorleans.KeyValue;
using Quorleans.Raft;
using Quorleans.Raft.Node;

namespace Quorleans.Grains.Raft;

/// <summary>Passes clients' batches to the local replicas. Every read and write of a client comes through here, by any route.</summary>
/// <param name="replicas">The node's replicas.</param>
/// <param name="machines">Their state machines.</param>
/// <param name="captures">Holds back the writes of groups that are being captured.</param>
/// <param name="tails">Stamps the time before writes, and slows them down for the archive.</param>
/// <param name="time">The node's clock.</param>
internal sealed class Submissions(LocalReplicas replicas, StateMachines machines, Captures captures, NodeTails tails, TimeProvider time)
{
    private const int VersionRetryMs = 50;
    private const string Forged = "A step of a hand-off or the cluster version cannot be submitted.";
    private const string ArchiveIsSlow = "The archive is behind or cannot be written, and ArchiveBackpressure makes writes wait for it.";
    private readonly RoundTrips _writes = new(), _reads = new();

    /// <inheritdoc cref="NodeService.DelayOfWrites"/>
    public Func<string, ReadOnlyMemory<byte>, int>? DelayOfWrites { get; set; }

    /// <summary>Counts the operations.</summary>
    public NodeActivity Activity { get; } = new(replicas.Node);

    /// <summary>The <see cref="SubmitRequest.Witness"/> for reads that this silo sends to a group's leader.</summary>
    public (long Incarnation, int Member, long Term)? WitnessOf(string group) =>
        replicas.Raft?.WitnessOf(group) is { } witness && machines.VersionOf(group) >= ClusterFormats.Witnesses
            ? (witness.Incarnation, witness.Member.Value, witness.Term.Value)
            : null;

    /// <summary>Submits one batch.</summary>
    public Task<SubmitReply> SubmitAsync(string group, SubmitRequest batch)
    {
        ArgumentNullException.ThrowIfNull(batch);
        return replicas.Raft is { } raft
            ? SubmitAloneAsync(raft, group, batch, time.GetTimestamp())
            : Refuse(OutcomeStatus.Unavailable, replicas.Problem);
    }

    /// <summary>Submits one batch or many. The writes of a call share one write to the log.</summary>
    /// <param name="request">The batches.</param>
    /// <param name="waitsForSingleBatch">Whether a call with one batch waits for its reply, since it delays no other batch.</param>
    /// <returns>A reply for each batch. Some may be pending, so that a group that cannot commit does not delay the others.</returns>
    public async Task<Task<SubmitReply>[]> SubmitAsync(SubmitRequests request, bool waitsForSingleBatch = true)
    {
        ArgumentNullException.ThrowIfNull(request);
        (string[] groups, SubmitRequest[] batches) = (request.Groups, request.Batches);
        if (batches.Length > SubmitRequests.Maximum || groups.Length != batches.Length)
        {
            string error = $"{batches.Length} batches for {groups.Length} groups; at most {SubmitRequests.Maximum} for as many.";
            return RefuseAll(batches, OutcomeStatus.Invalid, error);
        }

        if (replicas.Raft is not { } raft) return RefuseAll(batches, OutcomeStatus.Unavailable, replicas.Problem);
        long arrived = time.GetTimestamp();
        bool isSingle = waitsForSingleBatch && batches.Length == 1;
        Task<SubmitReply>[] replies = new Task<SubmitReply>[batches.Length];
        List<GroupBatch>? shared = null;
        for (int i = 0; i < batches.Length; i++)
        {
            if (isSingle || !CanShareProposal(groups[i], batches[i])) replies[i] = SubmitAloneAsync(raft, groups[i], batches[i], arrived);
            else (shared ??= new(batches.Length)).Add(new GroupBatch(groups[i], batches[i].Incarnation, batches[i].Payload));
        }

        if (isSingle) await replies[0].ConfigureAwait(false);
        else if (batches.Length > 1 && Array.TrueForAll(batches, static batch => batch.IsQuery))
            await AwaitReadsAsync(replies).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (shared is null) return replies;
        foreach (GroupBatch batch in shared) tails.OnWrite(batch.Group);
        Task<Outcome>[] outcomes = await raft.ProposeBatchesAsync(shared, WaitFor(_writes)).ConfigureAwait(false);
        for (int i = 0, next = 0; i < batches.Length; i++)
            replies[i] ??= ReplyAsync(raft, groups[i], batches[i], outcomes[next++], arrived);
        return replies;
    }

    private static TimeSpan WaitFor(RoundTrips recent)
    {
        lock (recent) return TimeSpan.FromMilliseconds(BatchingDelays.ReplyWaitMs(recent.QueuedMs));
    }

    private Task AwaitReadsAsync(Task[] replies) => Task.WhenAll(replies).WaitAsync(WaitFor(_reads), time);

    private static Task<SubmitReply>[] RefuseAll(SubmitRequest[] batches, OutcomeStatus status, string? error) =>
        [.. Enumerable.Repeat(Refuse(status, error), batches.Length)];

    private static Task<SubmitReply> Refuse(OutcomeStatus status, string? error) =>
        Task.FromResult(new SubmitReply(status, default) { Error = error });

    // Only the leader proposes steps of a hand-off and the cluster version. Such a command from a client is forged.
    private static bool IsForged(SubmitRequest batch) =>
        !batch.IsQuery && batch.Payload is [KeyValueCodec.HandoffCommand or RaiseVersion.FirstByte, ..];

    private static bool HasPatch(ReadOnlySpan<byte> payload) => payload is [KeyValueCodec.WriteBatch, KeyValueCodec.PatchVersion, ..];

    private static bool HasFence(ReadOnlySpan<byte> payload)
    {
        WriteBatchReader batch = new(payload);
        while (batch.TryRead(out WriteOperationView write))
            if (write.Kind == OperationKind.Fence) return true;
        return false;
    }

    private static bool HasOnlyGets(ReadOnlySpan<byte> payload)
    {
        if (payload is not [KeyValueCodec.ReadBatch, ..]) return false;
        ReadBatchReader batch = new(payload);
        while (batch.TryRead(out ReadOperationView read))
            if (read.Kind != OperationKind.Get) return false;
        return true;
    }

    // Clients need these groups to find all others.
    private static bool IsUrgent(string group, SubmitRequest batch) =>
        group is GroupNames.Controller or GroupNames.Members || KeyValueCodec.IsUrgent(batch.Payload);

    private bool CanShareProposal(string group, SubmitRequest batch) =>
        !batch.IsQuery && !IsForged(batch) && !IsUrgent(group, batch) && DelayOf(group, batch) <= 0 && captures.HoldOf(group) is null
        && !tails.Throttle.Slows(group);

    private int DelayOf(string group, SubmitRequest write) => DelayOfWrites?.Invoke(group, write.Payload) ?? 0;

    private Task<SubmitReply> SubmitAloneAsync(RaftNode raft, string group, SubmitRequest batch, long arrived)
    {
        bool isUrgent = IsUrgent(group, batch);
        if (batch.IsQuery)
        {
            ReadWitness? witness = batch.Witness is { } seen ? new(seen.Incarnation, new(seen.Member), new(seen.Term)) : null;
            bool isShort = !isUrgent && HasOnlyGets(batch.Payload);
            if (isShort && raft.TryQueryAtOnce(group, batch.Incarnation, batch.Payload, witness) is { } answer)
                return Task.FromResult(Reply(group, batch, answer, arrived));
            Task<Outcome> read = raft.QueryAsync(group, batch.Incarnation, batch.Payload, witness, batch.OnFollower, isUrgent);
            return ReplyAsync(raft, group, batch, read, arrived);
        }

        if (IsForged(batch)) return Refuse(OutcomeStatus.Invalid, Forged);
        if (tails.Throttle.Admit(group, batch.Payload) is > 0 and int waitMs)
            return ReplyAsync(raft, group, batch, RefuseForArchiveAsync(raft, group, waitMs), arrived);
        if (!isUrgent) tails.OnWrite(group);
        int delayMs = DelayOf(group, batch);
        Task<Outcome> outcome = delayMs > 0 || captures.HoldOf(group) is not null
            ? ProposeLaterAsync(raft, group, batch, delayMs)
            : raft.ProposeAsync(group, batch.Incarnation, batch.Payload, isUrgent: isUrgent);
        return ReplyAsync(raft, group, batch, outcome, arrived);
    }

    // A replica that is cut off never sees a trim, so it must send its clients on to the leader.
    private static async Task<Outcome> RefuseForArchiveAsync(RaftNode raft, string group, int waitMs) =>
        await raft.GetStateAsync(group).ConfigureAwait(false) is var state && state is { IsLeader: true }
            ? new Outcome(OutcomeStatus.Busy, default, null, state.Time, ArchiveIsSlow, waitMs)
            : new Outcome(OutcomeStatus.NotLeader, default, state?.Leader, state?.Time ?? default, null);

    private async Task<Outcome> ProposeLaterAsync(RaftNode raft, string group, SubmitRequest batch, int delayMs)
    {
        if (delayMs > 0) await Task.Delay(delayMs).ConfigureAwait(false);
        if (captures.HoldOf(group) is { } hold) await hold.ConfigureAwait(false);
        return await raft.ProposeAsync(group, batch.Incarnation, batch.Payload, isUrgent: IsUrgent(group, batch)).ConfigureAwait(false);
    }

    private async Task<SubmitReply> ReplyAsync(RaftNode raft, string group, SubmitRequest batch, Task<Outcome> pending, long arrived)
    {
        Outcome outcome = await pending.ConfigureAwait(false);
        if (outcome.Status == OutcomeStatus.Ok)
        {
            RoundTrips recent = batch.IsQuery ? _reads : _writes;
            lock (recent) recent.Add(time.GetElapsedTime(arrived).TotalMilliseconds);
        }

        if (outcome.Status == OutcomeStatus.Invalid && !batch.IsQuery)
            outcome = await ConfirmRefusalAsync(raft, group, batch.Payload, outcome).ConfigureAwait(false);
        return Reply(group, batch, outcome, arrived);
    }

    private SubmitReply Reply(string group, SubmitRequest batch, in Outcome outcome, long arrived)
    {
        SubmitReply reply = new(outcome.Status, outcome.Result)
        {
            LeaderHint = outcome.Leader, LogTimeMs = outcome.Time.Milliseconds, Error = outcome.Error, RetryAfterMs = outcome.RetryAfterMs,
            HasOnePhase = machines.VersionOf(group) >= ClusterFormats.OnePhase,
        };
        Activity.Answered(batch, reply, time.GetElapsedTime(arrived));
        return reply;
    }

    // A replica that lags may not have applied the newest cluster version yet, and refuses commands that its group accepts. Only a leader
    // that has applied all entries can decide.
    private async Task<Outcome> ConfirmRefusalAsync(RaftNode raft, string group, ReadOnlyMemory<byte> payload, Outcome refusal)
    {
        if (machines.Find(group) is not IVersionedMachine machine) return refusal;
        int needed = machine.VersionNeededBy(payload.Span);
        if (needed == ClusterFormats.First || needed > ClusterFormats.Newest) return refusal;
        if (await raft.GetStateAsync(group).ConfigureAwait(false) is not { } state) return refusal;
        if (!state.IsLeader) return new Outcome(OutcomeStatus.NotLeader, default, state.Leader, state.Time, null);
        // A silo's operations wait for its fence, so a busy leader must refuse it at once. The silo repeats it later. It replaces a
        // refused patch by the whole value.
        bool mayLag = state.Applied < state.Last && !HasFence(payload.Span) && !HasPatch(payload.Span);
        bool mayBeOver = mayLag || ((IStateMachine)machine).Validate(payload, isQuery: false) is null;
        return mayBeOver ? new Outcome(OutcomeStatus.Busy, default, null, state.Time, refusal.Error, VersionRetryMs) : refusal;
    }
}
