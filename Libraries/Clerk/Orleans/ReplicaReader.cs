using Quorleans.GrainInterfaces;
using Quorleans.KeyValue;
using Quorleans.Raft.Node;

namespace Quorleans.Clerk;

/// <summary>
/// Reads from a replica of the caller's choice, leader or follower. The read is linearizable: the replica gets a read index from the leader and answers when it has applied
/// that entry (dissertation §6.4). This relieves the leader of the lookup and the answer, and costs another message. A Clerk's own reads go to the leader.
/// </summary>
/// <param name="grains">A connected Orleans client, or a silo's grain factory.</param>
/// <param name="options">Group, limits and deadline; read at each call. Null for the defaults.</param>
/// <param name="time">For deadlines; null for the system's clock.</param>
/// <param name="gateways">Connections to single nodes, if the client has any, as further routes.</param>
public sealed class ReplicaReader(IGrainFactory grains, ClerkOptions? options = null, TimeProvider? time = null, INodeGateways? gateways = null)
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(20);
    private readonly ClerkOptions _options = options ?? new ClerkOptions();
    private readonly TimeProvider _time = time ?? TimeProvider.System;
    private readonly HedgedCalls _calls = new(grains, gateways, time);

    /// <summary>Reads a key from one node's replica.</summary>
    /// <returns>The value at some moment between call and return.</returns>
    /// <exception cref="ClerkException">The replica did not answer within <see cref="ClerkOptions.OperationTimeout"/>, or cannot serve; the message says why.</exception>
    public async Task<GetResult> GetAsync(string node, ReadOnlyMemory<byte> key, CancellationToken cancellationToken = default)
    {
        ReadBatchBuilder batch = new(_options.Limits);
        batch.Begin();
        if (!batch.TryAdd(ReadOperation.Get(key)))
            throw new ClerkException(ClerkError.DeadlineExceeded, OperationOutcome.DidNotHappen, "The key is longer than a request may be.");
        SubmitRequest request = new(incarnation: 0, isQuery: true, batch.ToArray()) { OnFollower = true };
        long start = _time.GetTimestamp();
        string problem = "it does not answer";
        do
        {
            try
            {
                SubmitReply reply = await _calls.CallAsync(
                    node, route => route.GetGrain<IRaftReplicaGrain>($"{_options.Group}/{node}").Submit(request), HedgedCalls.QuestionSilence, _options.AttemptTimeout, cancellationToken).ConfigureAwait(false);
                if (reply.Status == OutcomeStatus.Ok && TryRead(reply.Result, out GetResult found, ref problem)) return found;
                if (reply.Status != OutcomeStatus.Ok) problem = reply.Error ?? (reply.Status == OutcomeStatus.NotLeader ? "it knows no leader that confirms its reads" : reply.Status.ToString());
                if (reply.Status is OutcomeStatus.Invalid or OutcomeStatus.Unavailable) break;
            }
            catch (Exception e) when (!cancellationToken.IsCancellationRequested && e is not OutOfMemoryException)
            {
                problem = e is TimeoutException ? "it does not answer" : CallFailure.Describe(e);
            }

            await Task.Delay(Pause, _time, cancellationToken).ConfigureAwait(false);
        }
        while (_time.GetElapsedTime(start) < _options.OperationTimeout);
        throw new ClerkException(ClerkError.DeadlineExceeded, OperationOutcome.DidNotHappen, $"{_options.Group}/{node} gave no answer to the read: {problem}. Read without naming a node, or name another.");
    }

    private static bool TryRead(ReadOnlyMemory<byte> payload, out GetResult found, ref string problem)
    {
        ResultBatchReader results = new(payload);
        found = default;
        if (!results.TryRead(out OperationResult result)) return false;
        problem = $"the answer is {result.Status}";
        if (result.Status is not (OperationStatus.Ok or OperationStatus.NotFound)) return false;
        found = new GetResult(result.Status == OperationStatus.Ok, result.Value, result.Version);
        return true;
    }
}
