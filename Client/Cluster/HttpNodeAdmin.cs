using System.Net.Sockets;
using System.Security.Authentication;
using Quorleans.Hosting;

namespace Quorleans.Client;

/// <summary>Calls an embedded cluster's process over HTTP.</summary>
/// <param name="endpoint">Its HTTP port.</param>
/// <param name="certificates">The certificates; null when the port has no TLS.</param>
/// <param name="credentials">The user.</param>
internal sealed class HttpNodeAdmin(Endpoint endpoint, ClusterCertificates? certificates = null, ClusterCredentials? credentials = null) : INodeAdmin, IDisposable
{
    private readonly NodeAdminClient _client = new(
        new Uri($"{(certificates is null ? "http" : "https")}://{endpoint}"), Timeout.InfiniteTimeSpan, certificates,
        credentials);

    // A graceful stop transfers leaderships first.
    private TimeSpan _timeout = TimeSpan.FromSeconds(30);

    /// <summary>Applies <c>--timeout</c>. The server's survey has several rounds, which must end within half of it.</summary>
    public void SetTimeout(ConnectOptions options) =>
        (_timeout, _client.SurveySeconds) = (options.TimeoutOr(_timeout), (int)(options.Timeout.TotalSeconds / 10));

    /// <inheritdoc/>
    public Task<IReadOnlyList<NodeReport>> ListAsync(CancellationToken cancellationToken) =>
        ExplainAsync(_client.ListAsync, cancellationToken);

    /// <inheritdoc/>
    public Task<NodeReport> StopAsync(string node, bool abrupt, CancellationToken cancellationToken) =>
        ExplainAsync(limit => _client.StopAsync(node, abrupt, limit), cancellationToken);

    /// <inheritdoc/>
    public Task<NodeReport> StartAsync(string node, CancellationToken cancellationToken) =>
        ExplainAsync(limit => _client.StartAsync(node, limit), cancellationToken);

    /// <inheritdoc/>
    public Task<ClusterOverview> GetOverviewAsync(CancellationToken cancellationToken) =>
        ExplainAsync(_client.GetOverviewAsync, cancellationToken);

    /// <inheritdoc/>
    public Task<EventList> GetEventsAsync(long sinceMs, CancellationToken cancellationToken) =>
        ExplainAsync(limit => _client.GetEventsAsync(sinceMs, limit), cancellationToken);

    /// <inheritdoc/>
    public void Dispose() => _client.Dispose();

    private async Task<T> ExplainAsync<T>(Func<CancellationToken, Task<T>> call, CancellationToken cancellationToken)
    {
        using CancellationTokenSource limit = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        limit.CancelAfter(_timeout);
        try
        {
            return await call(limit.Token);
        }
        catch (ClusterException e)
        {
            throw new ClientException(e.Message, e);
        }
        catch (HttpRequestException e) when (e.InnerException is AuthenticationException tls)
        {
            if (await HasStoppedAsync(tls, cancellationToken)) throw NoAnswer(e);
            throw new ClientException($"cannot connect to the node at {endpoint}: {tls.Message}", tls);
        }
        catch (Exception e) when (e is HttpRequestException or SocketException)
        {
            await TlsDiagnosis.CheckAsync(endpoint, certificates, cancellationToken);
            throw NoAnswer(e);
        }
        catch (OperationCanceledException e) when (!cancellationToken.IsCancellationRequested)
        {
            throw new ClientException($"http://{endpoint} did not answer in time; see: node list", e);
        }
    }

    // A node that dies during the handshake closes the connection, and so may a node that refuses TLS. Only a refusal is repeated.
    private async Task<bool> HasStoppedAsync(AuthenticationException failure, CancellationToken cancellationToken) =>
        failure.InnerException is IOException && await TlsDiagnosis.FindProblemAsync(endpoint, certificates, cancellationToken) is null;

    private ClientException NoAnswer(Exception cause) => new(
        $"no Quorleans silo answers at http://{endpoint}; start Quorleans.Silo, name its port with --http, "
        + "or name an application with --gateway", cause);
}
