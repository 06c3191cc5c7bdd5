using System.CommandLine;
using Quorleans.GrainInterfaces;

namespace Quorleans.Client.Commands;

/// <summary><c>members GROUP</c>: a group's members, from its leader.</summary>
internal sealed class MembersCommand : ClusterCommand
{
    private readonly Argument<string> _group = MembershipCommand.Group();

    public MembersCommand(ClientContext context)
        : base(context, "members",
            "Show a group's members, from its leader: role, activity and progress.",
            "A learner receives the log but has no vote. A leaving member votes until the current change is complete. --json prints one object for each member.",
            "members g1", "members g1 --json") => Add(_group);

    /// <inheritdoc/>
    protected override async Task<int> ExecuteAsync(ParseResult parsed, ICluster cluster, CancellationToken cancellationToken)
    {
        await cluster.RequireGroupAsync(parsed.GetRequiredValue(_group), cancellationToken);
        ReplicaStatus leader = await MembershipCommand.ExplainAsync(() => cluster.Members.GetMembersAsync(parsed.GetRequiredValue(_group), cancellationToken));
        if (Json(parsed)) Output.WriteMemberLines(leader);
        else Output.WriteMemberTable(leader);
        return ExitCode.Ok;
    }
}
