using Microsoft.Extensions.Logging;
using Quorleans.Raft.Storage;

namespace Quorleans.Raft.Node;

// Changes of a group's configuration, and the replicas that result from them on this node.
public sealed partial class RaftNode
{
    /// <summary>
    /// Changes a group's configuration. Only the leader's node accepts it. The task completes when the change is committed, or when this replica can
    /// no longer learn its outcome.
    /// </summary>
    /// <param name="change">The change. Its <see cref="MembershipChange.Expected"/> is the index of the configuration in <see cref="GetStateAsync"/>.</param>
    public Task<MembershipOutcome> ChangeMembershipAsync(string group, MembershipChange change)
    {
        ArgumentNullException.ThrowIfNull(change);
        if (StopReason is { } stopped) return Task.FromResult(new MembershipOutcome(null, IsDone: false, null, null, stopped));
        if (!_ports.TryGetValue(group, out ReplicaPort? port))
            return Task.FromResult(new MembershipOutcome(null, IsDone: false, null, null, $"Node {Options.Node} has no replica of {group}."));
        PendingChange pending = new(port, change, _inbox.Completions);
        _inbox.Post(pending);
        return pending.Outcome;
    }

    /// <summary>
    /// The newest member of a group that this disk has been, or null. If the disk has no replica of the group, the member was removed or its log is
    /// lost.
    /// </summary>
    public LedgerEntry? FindPast(string group) => _ledger.Find(group);

    /// <summary>Creates this node's replica of a group that has never run here. The task completes when the replica is durable.</summary>
    /// <param name="self">This node's member id in it.</param>
    /// <param name="initial">The group's initial configuration, the same on all its nodes.</param>
    /// <param name="machine">Its state machine, empty.</param>
    /// <exception cref="RaftRefusedException">The group has run here before. A member that lost its votes must not start again.</exception>
    public Task CreateGroupAsync(GroupId id, MemberId self, Membership initial, IStateMachine machine) => CreateReplicaAsync(id, self, initial, machine);

    /// <summary>Creates this node's replica of a group that has never run here, with a state machine from the node's factory.</summary>
    /// <param name="self">This node's member id in it.</param>
    /// <param name="initial">The group's initial configuration, the same on all its nodes.</param>
    /// <exception cref="RaftRefusedException">The group has run here before, or a leader has already asked for this replica.</exception>
    public Task CreateGroupAsync(GroupId id, MemberId self, Membership initial) => CreateReplicaAsync(id, self, initial, machine: null);

    /// <summary>Deletes this node's replica of a group that was deleted.</summary>
    /// <param name="group">The group. Other incarnations are not affected.</param>
    /// <returns>Whether the deletion is complete. If not, call again.</returns>
    public async Task<bool> EndGroupAsync(GroupId group)
    {
        if (!_ports.TryGetValue(group.Name, out ReplicaPort? port) || port.Group != group) return StopReason is null;
        await _inbox.CallAsync(loop => loop.Retire(port)).ConfigureAwait(false);
        return false;
    }

    /// <summary>Creates a replica: its record in the log, then its entry in the ledger. It answers requests only afterwards.</summary>
    private async Task CreateReplicaAsync(GroupId id, MemberId self, Membership initial, IStateMachine? machine)
    {
        TaskCompletionSource durable = new(_inbox.Completions);
        LogGroup log = await _inbox.CallAsync(loop => loop.BeginReplica(id, self, initial, machine, durable)).ConfigureAwait(false);
        try
        {
            await durable.Task.ConfigureAwait(false);
            await (await _inbox.CallAsync(loop => loop.Note(id, self)).ConfigureAwait(false)).ConfigureAwait(false);
        }
        catch
        {
            await _inbox.CallAsync(loop => loop.CancelReplica(log)).ConfigureAwait(false);
            throw;
        }

        await _inbox.CallAsync(loop => loop.EndReplica(log, initial)).ConfigureAwait(false);
    }

    /// <summary>Handles a leader's request to create the replica of a new member, unless this disk has already been that member.</summary>
    private async Task<byte[]> JoinAsync(GroupId id, ReadOnlyMemory<byte> frame)
    {
        MessageError error = MessageCodec.TryDecode(Options.ClusterId, id, frame, out RaftMessage? join);
        if (error != MessageError.None) throw new RaftRefusedException($"Node {Options.Node} refuses a message for {id}: {error}.");
        if (join!.NodeId != Options.NodeId) throw new RaftRefusedException($"NotMember: member {join.To} of {id} has another disk than {Options.Node}.");
        if (_ports.TryGetValue(id.Name, out ReplicaPort? present))
        {
            if (present.Group != id || present.Self > join.To) throw new RaftRefusedException($"NotMember: {Options.Node} is member {present.Self} of {present.Group}.");
            if (present.Self < join.To)
            {
                // A disk can be only one member at a time. The new member proves that the group has removed the old one. The leader repeats its
                // request.
                await _inbox.CallAsync(loop => loop.Retire(present)).ConfigureAwait(false);
                throw new RaftRefusedException($"{Options.Node} is still deleting its former member {present.Self} of {id}.");
            }
        }
        else
        {
            if (await IsDiskExhaustedAsync().ConfigureAwait(false)) throw new RaftRefusedException($"Node {Options.Node} has no space left for a replica of {id.Name}.");
            await CreateReplicaAsync(id, join.To, join.Initial!, machine: null).ConfigureAwait(false);
            LogJoined(_logger, Options.Node, join.To.Value, id);
        }

        return MessageCodec.Encode(Options.ClusterId, id, new RaftMessage
        {
            Kind = MessageKind.JoinReply, From = join.To, To = join.From, Term = join.Term, Sequence = join.Sequence, Accepted = true,
        });
    }

    [LoggerMessage(4, LogLevel.Information, "{Node} joins as member {Member} of {Group}.")]
    private static partial void LogJoined(ILogger logger, string node, int member, GroupId group);
}
