using System.ComponentModel;
using Quorleans.GrainInterfaces;

namespace Quorleans.Clerk;

/// <summary>Changes a group's members through the grains of its replicas. Thread-safe: each change names the configuration from which it was computed.</summary>
/// <param name="grains">A connected Orleans client, or a silo's grain factory.</param>
/// <param name="nodes">The nodes to ask first for the group's leader. Others are learned from the answers.</param>
/// <param name="time">For pauses; null for the system's clock.</param>
/// <param name="gateways">Connections to single nodes, if the client has any, as further routes.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class GroupAdministrator(IGrainFactory grains, IReadOnlyList<string> nodes, TimeProvider? time = null, INodeGateways? gateways = null) : IGroupAdministrator
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan TimeForOthers = TimeSpan.FromSeconds(1);
    private const int RefusalsBelieved = 5, QuestionsForADisk = 5;
    private readonly TimeProvider _time = time ?? TimeProvider.System;
    private readonly HedgedCalls _calls = new(grains, gateways, time);

    /// <summary>The timeout of a change. The search for a leader is repeated for half of it.</summary>
    internal TimeSpan Timeout { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>The time that a node has to report its state.</summary>
    internal TimeSpan AnswerTimeout { get; init; } = TimeForOthers;

    /// <inheritdoc/>
    public async Task<ReplicaStatus> GetMembersAsync(string group, CancellationToken cancellationToken = default)
    {
        long start = _time.GetTimestamp();
        while (true)
        {
            (ReplicaStatus? leader, string seen) = await FindLeaderAsync(group, [], cancellationToken).ConfigureAwait(false);
            if (leader is not null) return leader;
            if (_time.GetElapsedTime(start) > Timeout / 2)
                throw new MembershipException($"{group} has no leader now: {seen}. Bring a majority of its nodes up.");
            await Task.Delay(Pause, _time, cancellationToken).ConfigureAwait(false);
        }
    }

    /// <inheritdoc/>
    public Task AddReplicaAsync(string group, string node, MembershipOptions? options = null, CancellationToken cancellationToken = default) =>
        ReachAsync(group, comes: node, goes: null, options ?? new MembershipOptions(), cancellationToken);

    /// <inheritdoc/>
    public Task RemoveReplicaAsync(string group, string node, MembershipOptions? options = null, CancellationToken cancellationToken = default) =>
        ReachAsync(group, comes: null, goes: node, options ?? new MembershipOptions(), cancellationToken);

    /// <inheritdoc/>
    public Task ReplaceReplicaAsync(string group, string oldNode, string newNode, MembershipOptions? options = null, CancellationToken cancellationToken = default) =>
        ReachAsync(group, comes: newNode, goes: oldNode, options ?? new MembershipOptions(), cancellationToken);

    private async Task ReachAsync(string group, string? comes, string? goes, MembershipOptions options, CancellationToken cancellationToken)
    {
        Guid disk = comes is null ? Guid.Empty : await FindDiskAsync(group, comes, cancellationToken).ConfigureAwait(false);
        MembershipGoal goal = new(group, comes, disk, goes);
        long moved = _time.GetTimestamp();
        (long, long, long) last = default;
        int refusals = 0;
        while (true)
        {
            (ReplicaStatus? leader, string seen) = await FindLeaderAsync(group, [comes, goes], cancellationToken).ConfigureAwait(false);
            MembershipMove next = leader is null ? MembershipMove.Wait($"{group} has no leader now: {seen}") : goal.Next(leader, options.Force);
            options.Progress?.Invoke(next.Progress);
            if (next.Progress.Step == MembershipStep.Done) return;
            if (next.Request is { } request && leader is not null)
            {
                MembershipReply? reply = await ChangeAsync(leader, request, cancellationToken).ConfigureAwait(false);
                // A new leader has not heard from all members yet, nor how much a learner has stored, so its first refusal is not final.
                bool mayPass = reply?.Status == MembershipStatus.NoQuorum
                    || (reply?.Status == MembershipStatus.Invalid && request.Promote is [_, ..]);
                refusals = mayPass ? refusals + 1 : 0;
                if ((reply is { Status: MembershipStatus.Invalid } && !mayPass) || refusals >= RefusalsBelieved)
                    throw new MembershipException(reply!.Error ?? reply.Status.ToString()) { CanBeForced = reply.Status == MembershipStatus.NoQuorum };
                if (reply is { Status: MembershipStatus.Done, Error: { } warning }) options.Progress?.Invoke(new MembershipProgress(MembershipStep.Warning, warning));
                if (reply is { Status: MembershipStatus.Done })
                {
                    moved = _time.GetTimestamp();
                    continue; // the leader's state shows the effect
                }
            }

            var now = (next.Progress.Match, next.Progress.SnapshotBytes, leader?.ConfigurationIndex ?? 0);
            if (now != last) (last, moved) = (now, _time.GetTimestamp());
            if (_time.GetElapsedTime(moved) > options.Timeout)
            {
                throw new MembershipException(
                    $"No progress for {options.Timeout.TotalSeconds:0} s: {next.Progress.Text}. The completed steps remain; repeat the command to continue"
                    + (comes is null ? "." : $", and remove-replica {group} {comes} removes it."));
            }

            await Task.Delay(Pause, _time, cancellationToken).ConfigureAwait(false);
        }
    }

    private async Task<Guid> FindDiskAsync(string group, string node, CancellationToken cancellationToken)
    {
        // A busy node, or one that has just started, may miss the first questions.
        ReplicaStatus? status = null;
        for (int i = 0; i < QuestionsForADisk && status is null; i++)
        {
            if (i > 0) await Task.Delay(Pause, _time, cancellationToken).ConfigureAwait(false);
            status = await AskAsync(group, node, cancellationToken).ConfigureAwait(false);
        }

        if (status is null) throw new MembershipException($"Node {node} is not up, or there is no such node. Start it first: its replica must be able to catch up.");
        if (status.Condition == ReplicaCondition.Corrupt) throw new MembershipException($"Node {node} cannot take a replica: {status.Detail}");
        return status.NodeId;
    }

    private async Task<MembershipReply?> ChangeAsync(ReplicaStatus leader, MembershipRequest request, CancellationToken cancellationToken)
    {
        try
        {
            return await _calls.CallAsync(
                leader.Node, route => Replica(route, leader.Group, leader.Node).ChangeMembership(request),
                HedgedCalls.ChangeSilence, Timeout, cancellationToken).ConfigureAwait(false);
        }
        catch (Exception e) when (!cancellationToken.IsCancellationRequested && e is not OutOfMemoryException)
        {
            return null; // the leader's state shows whether the change began
        }
    }

    private async Task<(ReplicaStatus? Leader, string Seen)> FindLeaderAsync(string group, string?[] more, CancellationToken cancellationToken)
    {
        SortedDictionary<string, ReplicaStatus?> known = new(StringComparer.Ordinal);
        List<string> asking = [.. nodes, .. more.OfType<string>()];
        while (asking.Count > 0)
        {
            string[] batch = [.. asking.Distinct().Where(node => !known.ContainsKey(node))];
            ReplicaStatus?[] answers = await AskAllAsync(group, batch, cancellationToken).ConfigureAwait(false);
            for (int i = 0; i < batch.Length; i++) known[batch[i]] = answers[i];
            if (ReplicaStatus.FindLeader(known.Values) is { } leader) return (leader, "");
            asking = [.. answers.SelectMany(static status => status is null ? [] : status.Members.Select(static member => member.Node).Append(status.Leader ?? "")).Where(node => node.Length > 0 && !known.ContainsKey(node))];
        }

        return (null, string.Join(", ", known.Select(static pair => $"{pair.Key} {(pair.Value is null ? "does not answer" : pair.Value.Role.Length > 0 ? pair.Value.Role.ToLowerInvariant() : pair.Value.State)}")));
    }

    // A node that hangs must not delay each step by a long timeout, so the wait is short if a leader has answered.
    private async Task<ReplicaStatus?[]> AskAllAsync(string group, string[] asked, CancellationToken cancellationToken)
    {
        Task<ReplicaStatus?>[] calls = Array.ConvertAll(asked, node => AskAsync(group, node, cancellationToken));
        Task all = Task.WhenAll(calls);
        do
        {
            await all.WaitAsync(TimeForOthers, _time, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            cancellationToken.ThrowIfCancellationRequested();
        }
        while (!all.IsCompleted && ReplicaStatus.FindLeader(Answers()) is null);

        ReplicaStatus?[] answers = Answers();
        // A user whom the nodes refuse must not be told that they are down.
        if (Array.TrueForAll(answers, static answer => answer is null)) await all.ConfigureAwait(false);
        return answers;

        ReplicaStatus?[] Answers() => Array.ConvertAll(calls, static call => call.IsCompletedSuccessfully ? call.Result : null);
    }

    private async Task<ReplicaStatus?> AskAsync(string group, string node, CancellationToken cancellationToken)
    {
        try
        {
            return await _calls.CallAsync(
                node, route => Replica(route, group, node).GetState(),
                HedgedCalls.QuestionSilence, AnswerTimeout, cancellationToken).ConfigureAwait(false);
        }
        catch (Exception e)
            when (!cancellationToken.IsCancellationRequested && e is not (OutOfMemoryException or UnauthorizedAccessException))
        {
            return null;
        }
    }

    private static IRaftReplicaGrain Replica(IGrainFactory route, string group, string node) => route.GetGrain<IRaftReplicaGrain>($"{group}/{node}");
}
