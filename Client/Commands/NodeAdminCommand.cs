using System.CommandLine;
using Quorleans.Hosting;

namespace Quorleans.Client.Commands;

/// <summary>A command that calls the process of an embedded cluster, or the processes of nodes, over HTTP or by gateways.</summary>
internal abstract class NodeAdminCommand(ClientContext context, string name, string description, string details, params string[] examples)
    : ClientCommand(context, name, description, details, examples)
{
    /// <inheritdoc/>
    protected sealed override async Task<int> ExecuteAsync(ParseResult parsed, CancellationToken cancellationToken)
    {
        INodeAdmin nodes = await ReachAsync(Context, parsed, cancellationToken);
        using IDisposable? owned = nodes as IDisposable;
        return await ExecuteAsync(parsed, nodes, cancellationToken);
    }

    /// <summary>Creates the client for the nodes that a command line names.</summary>
    internal static Task<INodeAdmin> ReachAsync(ClientContext context, ParseResult parsed, CancellationToken cancellationToken) =>
        ReachAsync(context, parsed, timeout: null, cancellationToken);

    /// <summary>The same. <paramref name="timeout"/> limits the query for added and removed nodes; null: <c>--timeout</c> does.</summary>
    internal static async Task<INodeAdmin> ReachAsync(
        ClientContext context, ParseResult parsed, TimeSpan? timeout, CancellationToken cancellationToken)
    {
        SecurityOptions security = context.Options.SecurityOf(parsed);
        if (context.Options.ConfigOf(parsed) is not { } config)
        {
            if (context.Options.HttpOf(parsed) is not { } address) return ByGateway(context, parsed);
            Endpoint http = Reach(address);
            return security.Open() is { Peers: { } own } user ? new HttpNodeAdmin(http, own, user.Credentials) : context.NodeAdmin(http);
        }

        timeout ??= TimeSpan.FromSeconds(parsed.GetRequiredValue(context.Options.Timeout));
        ClusterConfiguration cluster = await EffectiveConfiguration.ReadAsync(config, security, timeout.Value, cancellationToken);
        if (cluster.OpenClientCertificates(context.Time) is not { } certificates) return new ProcessNodeAdmin(cluster, context.NodeAdmin);
        return new ProcessNodeAdmin(cluster, endpoint => new HttpNodeAdmin(endpoint, certificates, cluster.Credentials));
    }

    /// <summary>Creates the client for the gateways that a command line names.</summary>
    internal static GatewayNodeAdmin ByGateway(ClientContext context, ParseResult parsed) =>
        new(context.Connector, context.Options.ConnectOptions(parsed), context.Time);

    private static Endpoint Reach(string http) => Endpoint.TryParse(http, out Endpoint endpoint, out string? problem) ? endpoint : throw ClientException.Usage(problem);

    /// <summary>Runs the command.</summary>
    /// <returns>The exit status.</returns>
    protected abstract Task<int> ExecuteAsync(ParseResult parsed, INodeAdmin nodes, CancellationToken cancellationToken);

    /// <summary>Prints the new state of a node.</summary>
    protected void WriteNode(ParseResult parsed, NodeReport report)
    {
        if (Json(parsed)) WriteLine(report);
        else Output.Out.WriteLine($"{report.Node}: {report.State}");
    }

    /// <summary>Prints a node as a JSON object.</summary>
    protected void WriteLine(NodeReport report) => Output.WriteJson(line =>
    {
        line.WriteString("node", report.Node);
        line.WriteString("state", report.State);
        line.WriteString("gateway", report.Gateway);
        line.WriteNumber("siloPort", report.SiloPort);
        line.WriteString("dataDirectory", report.DataDirectory);
        line.WriteString("detail", report.Detail);
    });
}
