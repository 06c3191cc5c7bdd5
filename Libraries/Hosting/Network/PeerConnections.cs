namespace Quorleans.Hosting;

/// <summary>The HTTP/2 connections to peer ports, with a pool for each address, so that one can be dropped alone. Thread-safe.</summary>
internal sealed class PeerConnections(
    string cluster, ProtocolRange protocol, ClusterCertificates? certificates, ClusterCredentials? credentials, TimeProvider time)
    : IDisposable
{
    private const int MostPools = 256;
    // Raft repeats its messages many times a second, and each new connection costs a TLS handshake.
    private static readonly TimeSpan LeastAge = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan ConnectTimeout = TimeSpan.FromSeconds(1);
    private readonly Dictionary<string, (HttpClient Client, SocketsHttpHandler Handler, long Since)> _pools = [];
    private volatile bool _isDisposed;

    /// <summary>Sends a request, and reads the whole response.</summary>
    public async Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
    {
        try
        {
            return await Find(request.RequestUri!.Authority).SendAsync(request, cancellationToken).ConfigureAwait(false);
        }
        catch (ObjectDisposedException cause) when (!_isDisposed)
        {
            throw new HttpRequestException("Another node has answered at this address.", cause);
        }
    }

    /// <summary>Closes the connections to an address, once their running requests have ended.</summary>
    public void Forget(Uri place)
    {
        lock (_pools)
        {
            if (_pools.TryGetValue(place.Authority, out var pool) && time.GetElapsedTime(pool.Since) >= LeastAge) Remove(place.Authority);
        }
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        HttpClient[] clients;
        lock (_pools) (_isDisposed, clients) = (true, [.. _pools.Values.Select(static pool => pool.Client)]);
        foreach (HttpClient client in clients) client.Dispose();
    }

    private void Remove(string authority)
    {
        if (_pools.Remove(authority, out var pool)) pool.Handler.Dispose();
    }

    private HttpClient Find(string authority)
    {
        lock (_pools)
        {
            ObjectDisposedException.ThrowIf(_isDisposed, this);
            if (_pools.TryGetValue(authority, out var known)) return known.Client;
            if (_pools.Count == MostPools) Remove(_pools.MinBy(static pool => pool.Value.Since).Key);
            return (_pools[authority] = Create()).Client;
        }
    }

    private (HttpClient Client, SocketsHttpHandler Handler, long Since) Create()
    {
        // This timeout includes the TLS handshake. An overloaded node needs seconds for one, and a shorter limit would make it start over.
        TimeSpan connectTimeout = certificates is null ? ConnectTimeout : ConnectTimeout + ClusterCertificates.HandshakeTimeout;

        // No redirects and no proxy: a peer listens at its configured address.
        SocketsHttpHandler handler = new()
        {
            // Without a propagator, the handler makes no spans in the application's traces.
            ActivityHeadersPropagator = null,
            AllowAutoRedirect = false, UseProxy = false, UseCookies = false, ConnectTimeout = connectTimeout,
            EnableMultipleHttp2Connections = true,
            KeepAlivePingDelay = TimeSpan.FromSeconds(2), KeepAlivePingTimeout = TimeSpan.FromSeconds(2), MaxResponseDrainSize = 0,
        };
        certificates?.Secure(handler);
        HttpClient http = new(handler) { Timeout = Timeout.InfiniteTimeSpan, MaxResponseContentBufferSize = PeerProtocol.MaximumBytes };
        http.DefaultRequestHeaders.Add(PeerProtocol.VersionHeader, protocol.ToString());
        http.DefaultRequestHeaders.Add(PeerProtocol.ClusterHeader, cluster);
        if (certificates is not null && credentials is not null) http.DefaultRequestHeaders.Authorization = credentials.ToHeader();
        return (http, handler, time.GetTimestamp());
    }
}
