using System.CommandLine;
using System.Text;
using Quorleans.Clerk;
using Quorleans.KeyValue;
using Quorleans.MapReduce.Jobs;

namespace Quorleans.Client.Interactive;

/// <summary>Asks the cluster of a command line for the names with a prefix.</summary>
internal sealed class ClusterCompletions(ClientContext context, ParseResult parsed, string prefix)
{
    private const int JobsMax = 1000;

    // The prompt takes no keys meanwhile. The first Tab may also have to connect.
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(5);

    /// <summary>The keys.</summary>
    public Task<Completion> KeysAsync() => AskAsync(async (cluster, cancellationToken) =>
    {
        List<string> keys = [];
        string? token = null;
        do
        {
            ScanRequest request = new() { Prefix = ShellArguments.ToBytes(prefix), Limit = Completion.WordsMax + 1, Continuation = token };
            ScanPage page = await cluster.Clerk.ScanAsync(request, cancellationToken);
            keys.AddRange(page.Items.Select(static item => Encoding.UTF8.GetString(item.Key.Span)));
            token = page.Continuation;
        }
        while (token is not null && keys.Count <= Completion.WordsMax);

        return keys;
    });

    /// <summary>The groups that own shards.</summary>
    public Task<Completion> GroupsAsync() => AskAsync(static async (cluster, cancellationToken) =>
    {
        ShardMap map = await cluster.Shards.GetMapAsync(cancellationToken);
        return map.Groups.Select(static group => GroupNames.Of(group.Gid));
    });

    /// <summary>The nodes.</summary>
    public Task<Completion> NodesAsync() => AskAsync(static async (cluster, cancellationToken) =>
    {
        // The layout is also known without a majority, when the user wants to start a node.
        if (cluster.Layout is { } layout) return layout.Nodes.Select(static node => node.Name);
        ShardMap map = await cluster.Shards.GetMapAsync(cancellationToken);
        return map.Nodes.Select(static node => node.Name);
    });

    /// <summary>The ids of the newest jobs.</summary>
    public Task<Completion> JobsAsync() => AskAsync(static async (cluster, cancellationToken) =>
    {
        IReadOnlyList<JobView> jobs = await cluster.Jobs.ListAsync(JobsMax, cancellationToken);
        return jobs.Select(static job => job.Spec.Id);
    });

    private async Task<Completion> AskAsync(Func<ICluster, CancellationToken, Task<IEnumerable<string>>> ask)
    {
        using CancellationTokenSource limit = new(Timeout);
        try
        {
            await using ICluster cluster = await context.Connector.ConnectAsync(context.Options.ConnectOptions(parsed), limit.Token);
            return Completion.Of(await ask(cluster, limit.Token), prefix);
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // A failure must not end the prompt. The command reports it when the user runs the line.
            return Completion.None;
        }
    }
}
