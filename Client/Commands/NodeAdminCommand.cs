using System.CommandLine;
using Quorleans.Clerk;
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
    internal static async Task<INodeAdmin> ReachAsync(ClientContext context, ParseResult parsed, CancellationToken cancellationToken)
    {
        ConnectOptions options = context.Options.OptionsOf(parsed);
        if (options.Config is not { } config)
        {
            // An application has no HTTP port of ours.
            if (context.Options.HttpOf(parsed) is not { } address || await context.Connector.UsesFallbackAsync(options, cancellationToken))
                return ByGateway(context, parsed);
            ClientSecurity user = options.Security.Open();
            return Open(Reach(address), user.Peers, user.Credentials);
        }

        // Without a majority the query for added nodes never succeeds. Each node's overview lists them anyway.
        ClusterConfiguration cluster =
            await EffectiveConfiguration.ReadAsync(config, options.Security, options.AnswerTimeout, cancellationToken);
        ClusterCertificates? own = cluster.OpenClientCertificates(context.Time);
        // A node waits for silent nodes itself before it answers.
        return new ProcessNodeAdmin(cluster, endpoint => Open(endpoint, own, cluster.Credentials), options.Timeout / 2);

        INodeAdmin Open(Endpoint endpoint, ClusterCertificates? certificates, ClusterCredentials? credentials)
        {
            INodeAdmin admin = certificates is null ? context.NodeAdmin(endpoint) : new HttpNodeAdmin(endpoint, certificates, credentials);
            if (admin is HttpNodeAdmin http) http.SetTimeout(options);
            return admin;
        }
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
