using System.Security.Authentication;
using Quorleans.Hosting;

namespace Quorleans.Client;

/// <summary>Calls the nodes of a cluster of processes, each at its own HTTP address.</summary>
/// <param name="configuration">The cluster.</param>
/// <param name="reach">Creates the client for an address.</param>
/// <param name="timeout">The time after which a node counts as down.</param>
internal sealed class ProcessNodeAdmin(ClusterConfiguration configuration, Func<Endpoint, INodeAdmin> reach, TimeSpan timeout) : INodeAdmin
{
    /// <inheritdoc/>
    public async Task<IReadOnlyList<NodeReport>> ListAsync(CancellationToken cancellationToken) =>
        await Task.WhenAll(configuration.Nodes.Select(node => FindAsync(node, cancellationToken)));

    /// <inheritdoc/>
    public async Task<NodeReport> StopAsync(string node, bool abrupt, CancellationToken cancellationToken)
    {
        INodeAdmin process = reach(At(Find(node)));
        using IDisposable? owned = process as IDisposable;
        return await process.StopAsync(node, abrupt, cancellationToken);
    }

    /// <inheritdoc/>
    public Task<NodeReport> StartAsync(string node, CancellationToken cancellationToken)
    {
        ConfiguredNode configured = Find(node);
        throw new ClientException($"node {configured.Name} is a process of its own: start it on its machine with "
            + $"Quorleans.Silo --config {configuration.Source} --node {configured.Name}, or let its supervisor");
    }

    /// <inheritdoc/>
    public Task<ClusterOverview> GetOverviewAsync(CancellationToken cancellationToken) =>
        AskAllAsync(node => node.GetOverviewAsync(cancellationToken), OverviewChoice.Of, cancellationToken);

    /// <inheritdoc/>
    public Task<EventList> GetEventsAsync(long sinceMs, CancellationToken cancellationToken) => AskAllAsync(
        node => node.GetEventsAsync(sinceMs, cancellationToken),
        static answers => answers.Select(static one => one.Answer).OfType<EventList>().MinBy(static list => list.Missing.Count),
        cancellationToken);

    private async Task<T> AskAllAsync<T>(
        Func<INodeAdmin, Task<T>> ask, Func<IReadOnlyList<(string Node, T? Answer)>, T?> choose, CancellationToken cancellationToken)
        where T : class
    {
        ClientException? refusal = null;
        (string, T?)[] answers = await Task.WhenAll(configuration.Nodes.Select(AskAsync));
        return choose(answers) ?? throw refusal ?? new ClientException(
            $"no node of {configuration.Source} answers at its http port; "
            + $"start them with: Quorleans.Silo --config {configuration.Source} --node NAME");

        async Task<(string, T?)> AskAsync(ConfiguredNode node)
        {
            INodeAdmin process = reach(At(node));
            using IDisposable? owned = process as IDisposable;
            try
            {
                return (node.Name, await ask(process).WaitAsync(timeout, cancellationToken));
            }
            catch (Exception e) when (e is ClientException or TimeoutException)
            {
                // A node that refuses the certificate or the user is up.
                if (e is ClientException { InnerException: ClusterException or AuthenticationException } refused) refusal = refused;
                return (node.Name, null);
            }
        }
    }

    // The list must contain nodes that do not run.
    private async Task<NodeReport> FindAsync(ConfiguredNode node, CancellationToken cancellationToken)
    {
        INodeAdmin process = reach(At(node));
        using IDisposable? owned = process as IDisposable;
        try
        {
            return (await process.ListAsync(cancellationToken).WaitAsync(timeout, cancellationToken))
                .Single(report => report.Node == node.Name);
        }
        catch (Exception e) when (e is ClientException or TimeoutException or InvalidOperationException)
        {
            string detail = e is ClientException { InnerException: HttpRequestException } ? $"nothing answers at {node.HttpUri}" : e.Message;
            return new NodeReport(node.Name, "Down", new Endpoint(node.Host ?? node.Address.ToString(), node.Gateway).ToString(), node.Silo, node.Data, detail);
        }
    }

    private ConfiguredNode Find(string node)
    {
        try
        {
            return configuration.Find(node);
        }
        catch (ClusterException e)
        {
            throw new ClientException(e.Message, e);
        }
    }

    private static Endpoint At(ConfiguredNode node) => new(node.Host ?? node.Address.ToString(), node.Http);
}
