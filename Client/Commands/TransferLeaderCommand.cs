using System.CommandLine;

namespace Quorleans.Client.Commands;

/// <summary><c>transfer-leader GROUP NODE</c>: transfers a group's leadership.</summary>
internal sealed class TransferLeaderCommand : ClusterCommand
{
    private readonly Argument<string> _group = MembershipCommand.Group();
    private readonly Argument<string> _node = KeyValueArguments.Node();

    public TransferLeaderCommand(ClientContext context)
        : base(context, "transfer-leader", "Transfer a group's leadership to another node's replica.", "", "transfer-leader g1 n2")
    {
        Add(_group);
        Add(_node);
    }

    /// <inheritdoc/>
    protected override string? OutcomeHint => "status shows the leader";

    /// <inheritdoc/>
    protected override async Task<int> ExecuteAsync(ParseResult parsed, ICluster cluster, CancellationToken cancellationToken)
    {
        string group = parsed.GetRequiredValue(_group);
        string node = cluster.NodeOf(parsed.GetRequiredValue(_node));
        if (await cluster.TransferLeadershipAsync(group, node, cancellationToken) is { } problem)
            throw new ClientException($"the leadership of {group} was not transferred to {node}: {problem}");
        if (Json(parsed))
        {
            Output.WriteJson(line =>
            {
                line.WriteString("group", group);
                line.WriteString("leader", node);
            });
        }
        else
        {
            Output.Out.WriteLine($"{node} leads {group}");
        }

        return ExitCode.Ok;
    }
}
