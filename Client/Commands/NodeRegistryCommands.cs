using System.CommandLine;
using Quorleans.Hosting;

namespace Quorleans.Client.Commands;

/// <summary>The common part of <c>node add</c> and <c>node remove</c>.</summary>
internal static class NodeRegistryCommands
{
    /// <summary>The configuration file that a command line names, or a usage error.</summary>
    public static string RequireConfig(ClientContext context, ParseResult parsed, string command) => context.Options.ConfigOf(parsed)
        ?? throw ClientException.Usage($"{command} needs --config, the file of a standalone cluster, or --gateway; "
            + "an embedded cluster gets nodes with Quorleans.Silo --nodes N");

    /// <summary>Changes the cluster's list of nodes, and turns a refusal into one line.</summary>
    public static async Task ExplainAsync(ClientContext context, ParseResult parsed, string config, Func<NodeRegistry, Task> action)
    {
        ClusterConfiguration cluster = context.Options.ReadConfiguration(parsed, config);
        using NodeRegistry registry = new(cluster, TimeSpan.FromSeconds(parsed.GetRequiredValue(context.Options.Timeout)), context.Time);
        try
        {
            await action(registry);
        }
        catch (ClusterException e)
        {
            if (e.Error == ClusterError.MembersUnavailable) await TlsDiagnosis.CheckAsync(cluster, CancellationToken.None);
            throw new ClientException(e.Message, e);
        }
    }
}
