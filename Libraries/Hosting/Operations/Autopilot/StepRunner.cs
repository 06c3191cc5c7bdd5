using Microsoft.Extensions.DependencyInjection;
using Quorleans.Clerk;
using Quorleans.GrainInterfaces;
using Quorleans.Grains.Raft;
using Quorleans.KeyValue;
using Quorleans.KeyValue.Autopilot;
using Quorleans.KeyValue.Members;

namespace Quorleans.Hosting;

/// <summary>
/// Takes the planner's steps, with the same calls as the console's commands. It repeats nothing, because the planner does.
/// </summary>
/// <param name="silo">The silo's services.</param>
/// <param name="members">The client of the membership table.</param>
/// <param name="records">The autopilot's record.</param>
internal sealed class StepRunner(IServiceProvider silo, MembersClient members, RecordStore records)
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(4);

    /// <summary>Takes a step.</summary>
    /// <param name="step">The step.</param>
    /// <param name="seen">The record from which it was planned, and its version.</param>
    /// <param name="stopping">Ends the wait.</param>
    /// <returns>Null if the step is done; otherwise the reason. After a timeout it may still happen.</returns>
    public async Task<string?> RunAsync(Step step, (long Version, AutopilotRecord Record) seen, CancellationToken stopping)
    {
        RequestContext.Set(IManualChanges.AutopilotEntry, true);
        try
        {
            return await BeginAsync(step, seen, stopping).WaitAsync(Timeout, stopping).ConfigureAwait(false);
        }
        catch (Exception e) when (e is not OutOfMemoryException && !stopping.IsCancellationRequested)
        {
            return FailedCall.Of("", null, e).Error;
        }
    }

    private async Task<string?> BeginAsync(Step step, (long Version, AutopilotRecord Record) seen, CancellationToken stopping)
    {
        switch (step)
        {
            case ChangeMembers change:
                MembershipReply reply = await LeaderOf(change.Group).ChangeMembership(RequestOf(change)).ConfigureAwait(false);
                return reply.Status == MembershipStatus.Done ? null : reply.Error ?? reply.Status.ToString();
            case MoveLeader move:
                return await LeaderOf(move.Group).TransferLeadership(move.Node).ConfigureAwait(false);
            case ClearNode { Node: var node }:
                return await NodeCalls.Reach<IAutopilotGrain>(silo, node.Name, node.Name).Clear(node.Damage).ConfigureAwait(false);
            case CreateGroups create:
                JoiningGroup[] groups = [.. create.Groups.Select(static group => new JoiningGroup(group.Gid, [.. group.Nodes]))];
                return await CommandAsync(ControllerCommand.Join(groups), stopping).ConfigureAwait(false);
            case MoveShard move:
                return await CommandAsync(new MoveCommand(new ShardId(move.Shard.Number), move.To.Gid), stopping).ConfigureAwait(false);
            case UnregisterNode gone:
                return await CommandAsync(new RemoveNodeCommand(gone.Node), stopping).ConfigureAwait(false);
            case RetireName old:
                MembersStatus status = await members.ExecuteAsync(new RemoveNode(old.Node), stopping).ConfigureAwait(false);
                return status == MembersStatus.Done ? null : "the list of removed nodes is full";
            case ChangeRecord note:
                AutopilotRecord next = seen.Record.With(note.Added, note.Dropped);
                return await records.TryWriteAsync(seen.Version, next, stopping).ConfigureAwait(false) ? null : "the record has changed";
            default:
                throw new ArgumentException($"{step.GetType().Name} is not a step.", nameof(step));
        }
    }

    private static MembershipRequest RequestOf(ChangeMembers change) => new()
    {
        Expected = change.Group.Configuration, AddNode = change.Add?.Name, AddNodeId = change.Add?.Disk ?? Guid.Empty,
        Promote = change.Promote.Select(static member => member.Id).ToArray(),
        Remove = change.Remove is { } member ? new[] { member.Id } : Array.Empty<int>(),
    };

    private IRaftReplicaGrain LeaderOf(GroupView group) =>
        NodeCalls.Reach<IRaftReplicaGrain>(silo, group.Leader!, $"{group.Name}/{group.Leader}");

    private async Task<string?> CommandAsync(ControllerCommand command, CancellationToken stopping)
    {
        using ShardController controller = new(silo.GetRequiredService<IGrainFactory>());
        await controller.CommandAsync(command, stopping).ConfigureAwait(false);
        return null;
    }
}
