using Microsoft.Extensions.Logging;
using Quorleans.GrainInterfaces;
using Quorleans.Grains.Raft;
using Quorleans.KeyValue;
using Quorleans.KeyValue.Autopilot;

namespace Quorleans.Hosting;

/// <summary>
/// Writes operators' placements to the autopilot's record. It listens in the grains, so it also sees the commands of an earlier console
/// and of programs. It does so while the autopilot is off, too, because it may be switched on later.
/// </summary>
internal sealed partial class ManualChanges(NodeHost host, RecordStore records, ILogger<ManualChanges> logger) : IManualChanges
{
    // The command may be the repair of the group that keeps the record. So it waits only briefly, and the write goes on without it.
    private static readonly TimeSpan LongestWait = TimeSpan.FromSeconds(1), Timeout = TimeSpan.FromMinutes(1);

    /// <summary>The marks for a change of members. A node that replaces its own disk keeps its place, and gets none.</summary>
    /// <param name="leader">The leader's state before the change.</param>
    /// <param name="request">The change.</param>
    public static Mark[] MarksOf(ReplicaStatus leader, MembershipRequest request)
    {
        if (!leader.IsLeader || leader.ConfigurationIndex != request.Expected) return [];
        IEnumerable<string> kept = leader.Members.Where(member => request.Promote.Contains(member.Id)).Select(static member => member.Node)
            .Concat(request.AddNode is { } added ? [added] : [])
            .Where(node => !leader.Members.Any(member => member.Node == node && !member.IsLearner));
        IEnumerable<string> avoided = leader.Members.Select(static member => member.Node)
            .Except(leader.Members.Where(member => !request.Remove.Contains(member.Id)).Select(static member => member.Node));
        return
        [
            .. kept.Where(static node => ControllerNode.IsName(node)).Select(node => new Mark(MarkKind.Keep, leader.Group, node)),
            .. avoided.Select(node => new Mark(MarkKind.Avoid, leader.Group, node)),
        ];
    }

    /// <summary>The marks for a command that the shard controller has executed.</summary>
    public static Mark[] MarksOf(ControllerCommand? command) => command switch
    {
        JoinCommand join =>
        [
            new Mark(MarkKind.Shards),
            .. join.Groups.SelectMany(static group => group.Nodes,
                static (group, node) => new Mark(MarkKind.Keep, GroupNames.Of(group.Gid), node)),
        ],
        LeaveCommand or MoveCommand => [new Mark(MarkKind.Shards)],
        _ => [],
    };

    /// <inheritdoc/>
    public async Task OnMembersAsync(string group, MembershipRequest request)
    {
        if (host.Service is not { } node) return;
        await NoteAsync(MarksOf(await node.DescribeAsync(group).ConfigureAwait(false), request)).ConfigureAwait(false);
    }

    /// <inheritdoc/>
    public async Task OnLeaderAsync(string group, string node)
    {
        if (host.Service is { } own && await own.DescribeAsync(group).ConfigureAwait(false) is { IsLeader: true } leader
            && leader.Voters.Contains(node))
            await NoteAsync([new Mark(MarkKind.Lead, group, node)]).ConfigureAwait(false);
    }

    /// <inheritdoc/>
    public Task OnShardsAsync(ReadOnlyMemory<byte> command, ReadOnlyMemory<byte> result) =>
        !ControllerCodec.TryRead(result.Span, out ControllerResult outcome).IsError && outcome.Status == ControllerStatus.Ok
        && !ControllerCodec.TryRead(command.Span, out CommandSession _, out ControllerCommand? executed).IsError
            ? NoteAsync(MarksOf(executed))
            : Task.CompletedTask;

    private async Task NoteAsync(Mark[] marks)
    {
        if (marks.Length == 0 || !host.Plan.HasTable) return;
        await Task.Run(() => WriteAsync(marks)).WaitAsync(LongestWait).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private async Task WriteAsync(Mark[] marks)
    {
        using CancellationTokenSource limit = new(Timeout);
        try
        {
            await records.UpdateAsync(record => record.With(marks), limit.Token).ConfigureAwait(false);
        }
        catch (ClusterException e) when (e.Error == ClusterError.WrongState)
        {
            // The cluster version is too low for a record. The planner adopts the placements when it first runs.
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            LogNotRecorded(logger, string.Join(' ', marks.Select(AutopilotTexts.Describe)), e.Message);
        }
    }

    [LoggerMessage(207, LogLevel.Warning, "The autopilot could not record a manual placement, and may change it: {Placement} {Reason}")]
    private static partial void LogNotRecorded(ILogger logger, string placement, string reason);
}
