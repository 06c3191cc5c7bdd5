using System.CommandLine;
using Quorleans.Clerk;
using Quorleans.GrainInterfaces;
using Quorleans.Hosting;

namespace Quorleans.Client.Commands;

/// <summary><c>node remove NODE [--force]</c>: removes a machine from a standalone cluster forever.</summary>
internal sealed class NodeRemoveCommand : ClusterCommand
{
    private readonly Argument<string> _node = KeyValueArguments.Node();
    private readonly Option<bool> _force = new("--force")
    {
        Description = "Remove the node even if it hosts replicas, which are lost. For a machine that does not come back. The command prints the consequences.",
    };

    public NodeRemoveCommand(ClientContext context)
        : base(context, "remove", "Remove a machine from a standalone cluster forever.",
            "The node must host no replicas, also none of the groups members and ctl: drain it first. Its process ends by itself with status 4. Its name cannot be used again. "
            + "Repeating the command has no effect. The exit status is 1 if the removal is refused, or if a group does not answer.",
            "node remove n4 --config cluster.json", "node remove n4 --force --config cluster.json")
    {
        Add(_node);
        Add(_force);
    }

    /// <inheritdoc/>
    protected override string? OutcomeHint => "repeating the command does no harm";

    /// <inheritdoc/>
    protected override async Task<int> ExecuteAsync(ParseResult parsed, ICluster cluster, CancellationToken cancellationToken)
    {
        string node = cluster.NodeOf(parsed.GetRequiredValue(_node));
        await (Context.Options.NamesGateways(parsed)
            ? RemoveByGatewayAsync(parsed, cluster, node, cancellationToken)
            : RemoveByFileAsync(parsed, cluster, node, cancellationToken));
        if (Json(parsed))
        {
            Output.WriteJson(line =>
            {
                line.WriteString("node", node);
                line.WriteString("state", "Removed");
            });
        }
        else
        {
            Output.Out.WriteLine($"{node} is removed; its process ends by itself, and its data directory can be deleted");
        }

        return ExitCode.Ok;
    }

    private async Task RemoveByGatewayAsync(ParseResult parsed, ICluster cluster, string node, CancellationToken cancellationToken)
    {
        GatewayNodeAdmin nodes = NodeAdminCommand.ByGateway(Context, parsed);
        if (await nodes.OperateAsync<bool>(grain => grain.IsRemoved(node), cancellationToken)) return;
        await RequireSpareAsync(parsed, cluster, node, cancellationToken);
        await nodes.OperateAsync<bool>(grain => grain.RemoveNode(node), cancellationToken, spared: node);
    }

    private Task RemoveByFileAsync(ParseResult parsed, ICluster cluster, string node, CancellationToken cancellationToken) =>
        NodeRegistryCommands.ExplainAsync(
            Context, parsed, NodeRegistryCommands.RequireConfig(Context, parsed, "node remove"), async registry =>
            {
                ClusterConfiguration now = await registry.ReadAsync(cancellationToken);
                if (now.Removed.Contains(node)) return;
                now.Find(node);
                await RequireSpareAsync(parsed, cluster, node, cancellationToken);
                await registry.RemoveAsync(node, cancellationToken);
            });

    private async Task RequireSpareAsync(ParseResult parsed, ICluster cluster, string node, CancellationToken cancellationToken)
    {
        bool force = parsed.GetValue(_force);
        (IReadOnlyList<ReplicaStatus> hosted, IReadOnlyList<string> silent) = await NodeHosting.FindAsync(cluster, node, cancellationToken);
        if (!force && silent.Count > 0) throw new ClientException($"{string.Join(", ", silent)} without a leader: {node} may host replicas of it. Start a majority of its nodes (or use --force to remove the node anyway)");
        if (!force && hosted.Count > 0)
            throw new ClientException($"{node} hosts {string.Join(", ", hosted.Select(static leader => leader.Group))}. Move the replicas first: node drain {node} (or remove them with --force if the machine is lost)");
        foreach (string group in silent) Output.Error.WriteLine($"warning: {group} has no leader now; if {node} hosts a replica of it, that replica is lost");
        foreach (ReplicaStatus leader in hosted) await GiveUpAsync(cluster, node, leader, cancellationToken);
    }

    private async Task GiveUpAsync(ICluster cluster, string node, ReplicaStatus leader, CancellationToken cancellationToken)
    {
        string[] others = [.. leader.Members.Where(member => member.Node != node && !member.IsLearner).Select(static member => member.Node)];
        if (others.Length == 0) throw new ClientException($"{node} has the only replica of {leader.Group}: without it all of its data would be lost. Move it away first: node drain {node}");
        Output.Error.WriteLine($"warning: {leader.Group} loses its replica on {node}; {string.Join(", ", others)} {(others.Length == 1 ? "is the only one left, and may not fail" : "are left")}. add-replica {leader.Group} NODE adds another one");
        await MembershipCommand.ExplainAsync(async () =>
        {
            await cluster.Members.RemoveReplicaAsync(leader.Group, node, new MembershipOptions { Force = true }, cancellationToken);
            return ExitCode.Ok;
        });
    }
}
