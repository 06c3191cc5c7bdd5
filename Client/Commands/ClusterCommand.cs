using System.CommandLine;
using Quorleans.Clerk;

namespace Quorleans.Client.Commands;

/// <summary>A command that connects to a cluster through its gateways.</summary>
internal abstract class ClusterCommand(ClientContext context, string name, string description, string details, params string[] examples)
    : ClientCommand(context, name, description, details, examples)
{
    /// <inheritdoc/>
    protected override async Task<int> ExecuteAsync(ParseResult parsed, CancellationToken cancellationToken)
    {
        await using ICluster cluster = await Context.Connector
            .ConnectAsync(Configure(Context.Options.ConnectOptions(parsed), parsed), cancellationToken);
        try
        {
            return await ExecuteAsync(parsed, cluster, cancellationToken);
        }
        catch (Exception e) when (Outage.MayExplain(e))
        {
            // The check follows the failure, so that a script still survives a restart that is shorter than its timeout.
            if (await cluster.FindOutageAsync(cancellationToken) is not { } outage) throw;
            OperationOutcome outcome = (e as ClerkException)?.Outcome ?? OperationOutcome.Unknown;
            throw new ClerkException(ClerkError.DeadlineExceeded, outcome, outage);
        }
    }

    /// <summary>Changes the options of the connection.</summary>
    protected virtual ConnectOptions Configure(ConnectOptions options, ParseResult parsed) => options;

    /// <summary>Runs the command.</summary>
    /// <returns>The exit status.</returns>
    protected abstract Task<int> ExecuteAsync(ParseResult parsed, ICluster cluster, CancellationToken cancellationToken);
}
