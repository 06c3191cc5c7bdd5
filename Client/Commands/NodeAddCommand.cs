using System.CommandLine;
using System.Net;
using Quorleans.Hosting;

namespace Quorleans.Client.Commands;

/// <summary><c>node add NODE</c>: registers a new machine with a running standalone cluster.</summary>
internal sealed class NodeAddCommand : ClientCommand
{
    private readonly Argument<string> _node = new("NODE") { Description = "The new node's name, such as n4. No earlier node of the cluster may have had it." };
    private readonly Option<string> _address = new("--address")
    {
        Description = "The IP address or DNS name by which other nodes reach the new one.", HelpName = "HOST", DefaultValueFactory = _ => "127.0.0.1",
    };

    private readonly Option<int> _silo = Port("--silo", "Its TCP port for other silos."), _gateway = Port("--gateway", "Its TCP port for clients."),
        _http = Port("--http-port", "Its TCP port for pages: dashboard, health, administration."), _peer = Port("--peer", "Its TCP port where nodes reach each other before there are silos.");

    public NodeAddCommand(ClientContext context)
        : base(context, "add", "Register a new machine with a running standalone cluster.",
            "All nodes and clients then find the node without changes of their configuration files. Start it on its machine with the "
            + "same file: Quorleans.Silo --config FILE --node NODE. It joins the cluster "
            + "without replicas. Give it some with add-replica, replace-replica, join or node drain; after add-replica members it also stores the membership table. "
            + "To name the cluster by a gateway, put that option before the command: --gateway HOST:PORT node add. "
            + "Repeating the command has no effect. The exit status is 1 if the name or a port is in use, or if the cluster does not answer.",
            "node add n4 --silo 11124 --gateway 30024 --http-port 8084 --peer 8094 --config cluster.json",
            "node add n4 --address 10.0.0.4 --silo 11111 --gateway 30001 --http-port 8081 --peer 8091 --config cluster.json")
    {
        Add(_node);
        foreach (Option option in (Option[])[_address, _silo, _gateway, _http, _peer]) Add(option);
    }

    /// <inheritdoc/>
    protected override async Task<int> ExecuteAsync(ParseResult parsed, CancellationToken cancellationToken)
    {
        string name = parsed.GetRequiredValue(_node), host = parsed.GetRequiredValue(_address);
        string? config = Context.Options.NamesGateways(parsed) ? null : NodeRegistryCommands.RequireConfig(Context, parsed, "node add");
        if (ClusterConfigurationFile.AddressProblem(parsed.GetRequiredValue(_address), out IPAddress? address) is { } problem)
            throw ClientException.Usage($"--address is '{parsed.GetValue(_address)}'; {problem}");
        ConfiguredNode node = ConfiguredNode.Describe(name, address ?? IPAddress.Any, parsed.GetRequiredValue(_silo), parsed.GetRequiredValue(_gateway), parsed.GetRequiredValue(_http), parsed.GetRequiredValue(_peer))
            with { Host = address is null ? parsed.GetValue(_address) : null };
        await (config is not null
            ? NodeRegistryCommands.ExplainAsync(Context, parsed, config, registry => registry.AddAsync(node, cancellationToken))
            : NodeAdminCommand.ByGateway(Context, parsed).OperateAsync<bool>(
                grain => grain.AddNode(name, host, node.Silo, node.Gateway, node.Http, node.Peer), cancellationToken));
        if (Json(parsed))
        {
            Output.WriteJson(line =>
            {
                line.WriteString("node", name);
                line.WriteString("state", "Added");
            });
        }
        else
        {
            string how = config is null ? "" : $": Quorleans.Silo --config {config} --node {name}";
            Output.Out.WriteLine($"{name} is a node of the cluster. Start it on its machine{how}");
        }

        return ExitCode.Ok;
    }

    private static Option<int> Port(string name, string description)
    {
        Option<int> port = new(name) { Description = description, HelpName = "PORT", Required = true };
        port.InRange(1, IPEndPoint.MaxPort);
        return port;
    }
}
