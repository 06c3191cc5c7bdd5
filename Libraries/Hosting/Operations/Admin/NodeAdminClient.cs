using System.ComponentModel;

namespace Quorleans.Hosting;

/// <summary>Calls <see cref="AdminApi"/> of an embedded cluster in another process.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class NodeAdminClient : IDisposable
{
    private readonly HttpClient _http;

    /// <summary>Creates the client; nothing is sent yet.</summary>
    /// <param name="address">Such as <c>http://127.0.0.1:8080</c>.</param>
    /// <param name="timeout">The timeout of each call. A graceful stop transfers leaderships first. Default: 30 s.</param>
    public NodeAdminClient(Uri address, TimeSpan? timeout = null)
        : this(address, timeout, null, null)
    {
    }

    /// <summary>Creates a client that shows a certificate, and a user.</summary>
    internal NodeAdminClient(Uri address, TimeSpan? timeout, ClusterCertificates? certificates, ClusterCredentials? credentials)
    {
        // No proxy, because the address is the node's own.
        SocketsHttpHandler handler = new() { UseProxy = false, AllowAutoRedirect = false };
        certificates?.Secure(handler);
        _http = new HttpClient(handler)
        {
            BaseAddress = address, Timeout = timeout ?? TimeSpan.FromSeconds(30),
        };
        _http.DefaultRequestHeaders.Add(AdminApi.Header, "1");
        if (certificates is not null && credentials is not null) _http.DefaultRequestHeaders.Authorization = credentials.ToHeader();
    }

    /// <summary>The time for which a server waits for each answer of other nodes, when it makes an overview.</summary>
    internal int SurveySeconds { get; set; } = 1;

    /// <summary>The nodes and their states.</summary>
    /// <param name="cancellationToken">Ends the waiting.</param>
    /// <exception cref="ClusterException">The other side refused.</exception>
    /// <exception cref="HttpRequestException">Nothing answers there.</exception>
    public Task<IReadOnlyList<NodeReport>> ListAsync(CancellationToken cancellationToken = default) =>
        SendAsync<IReadOnlyList<NodeReport>>(HttpMethod.Get, AdminApi.NodesPath, null, cancellationToken);

    /// <summary>The state of the cluster, from the node at this address.</summary>
    /// <param name="cancellationToken">Ends the waiting.</param>
    /// <exception cref="ClusterException">The other side answers something else, such as an older program.</exception>
    /// <exception cref="HttpRequestException">Nothing answers there.</exception>
    public async Task<ClusterOverview> GetOverviewAsync(CancellationToken cancellationToken = default)
    {
        string path = FormattableString.Invariant($"{StatusPage.OverviewPath}?wait={SurveySeconds}");
        using HttpResponseMessage response = await _http.GetAsync(path, cancellationToken);
        if (!response.IsSuccessStatusCode) return await ReadAsync<ClusterOverview>(response, cancellationToken);
        try
        {
            return StatusPage.Read(await response.Content.ReadAsByteArrayAsync(cancellationToken));
        }
        catch (System.Text.Json.JsonException e)
        {
            throw new ClusterException(ClusterError.WrongState, "The program that answers there is not a Quorleans silo.", e);
        }
    }

    /// <summary>All events from a time on.</summary>
    internal async Task<EventList> GetEventsAsync(long sinceMs, CancellationToken cancellationToken)
    {
        string path = FormattableString.Invariant($"{EventList.Path}?since={sinceMs}&limit=0&wait={SurveySeconds}");
        using HttpResponseMessage response = await _http.GetAsync(path, cancellationToken);
        if (response.StatusCode != System.Net.HttpStatusCode.NotFound) return await ReadAsync<EventList>(response, cancellationToken);
        throw new ClusterException(
            ClusterError.WrongState, $"The program at {_http.BaseAddress} keeps no events. Ask a node of Quorleans 0.9 or later.");
    }

    /// <summary>The users.</summary>
    internal Task<IReadOnlyList<UserReport>> ListUsersAsync(CancellationToken cancellationToken) =>
        SendAsync<IReadOnlyList<UserReport>>(HttpMethod.Get, UserApi.Path, null, cancellationToken);

    /// <summary>Adds or changes a user.</summary>
    internal Task<UserReport> PutUserAsync(UserReport user, CancellationToken cancellationToken) =>
        SendAsync<UserReport>(HttpMethod.Post, UserApi.Path, user, cancellationToken);

    /// <summary>Removes a user.</summary>
    internal Task<UserReport> RemoveUserAsync(string user, CancellationToken cancellationToken) =>
        SendAsync<UserReport>(HttpMethod.Post, $"{UserApi.Path}/{Uri.EscapeDataString(user)}/remove", null, cancellationToken);

    /// <summary>Stops a node and waits until it is down.</summary>
    /// <param name="node">Its name.</param>
    /// <param name="abrupt">See <see cref="EmbeddedCluster.StopNodeAsync"/>.</param>
    /// <param name="cancellationToken">Ends the waiting.</param>
    /// <exception cref="ClusterException">The other side refused.</exception>
    /// <exception cref="HttpRequestException">Nothing answers there.</exception>
    public Task<NodeReport> StopAsync(string node, bool abrupt = false, CancellationToken cancellationToken = default) =>
        PostAsync($"{AdminApi.NodesPath}/{Uri.EscapeDataString(node)}/stop{(abrupt ? "?abrupt=true" : "")}", cancellationToken);

    /// <summary>Starts a node and waits until it is up.</summary>
    /// <param name="node">Its name.</param>
    /// <param name="cancellationToken">Ends the waiting.</param>
    /// <exception cref="ClusterException">The other side refused.</exception>
    /// <exception cref="HttpRequestException">Nothing answers there.</exception>
    public Task<NodeReport> StartAsync(string node, CancellationToken cancellationToken = default) =>
        PostAsync($"{AdminApi.NodesPath}/{Uri.EscapeDataString(node)}/start", cancellationToken);

    /// <inheritdoc/>
    public void Dispose() => _http.Dispose();

    private Task<NodeReport> PostAsync(string path, CancellationToken cancellationToken) =>
        SendAsync<NodeReport>(HttpMethod.Post, path, null, cancellationToken);

    private async Task<T> SendAsync<T>(HttpMethod method, string path, UserReport? body, CancellationToken cancellationToken)
    {
        using HttpRequestMessage request = new(method, new Uri(path, UriKind.Relative));
        if (body is not null) request.Content = JsonContent.Create(body);
        using HttpResponseMessage response = await _http.SendAsync(request, cancellationToken);
        return await ReadAsync<T>(response, cancellationToken);
    }

    private static async Task<T> ReadAsync<T>(HttpResponseMessage response, CancellationToken cancellationToken)
    {
        bool isJson = response.Content.Headers.ContentType?.MediaType == "application/json";
        if (response.IsSuccessStatusCode && isJson)
        {
            return await response.Content.ReadFromJsonAsync<T>(cancellationToken)
                ?? throw new ClusterException(ClusterError.WrongState, "The admin API answered null.");
        }

        string reason = isJson
            ? (await response.Content.ReadFromJsonAsync<AdminFailure>(cancellationToken))?.Error ?? "no reason given"
            : $"HTTP status {(int)response.StatusCode} without a reason; is this the HTTP port of a Quorleans silo?";
        throw new ClusterException(
            response.StatusCode == System.Net.HttpStatusCode.NotFound ? ClusterError.UnknownNode : ClusterError.WrongState, reason);
    }
}
