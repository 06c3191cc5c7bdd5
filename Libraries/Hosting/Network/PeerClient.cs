using System.ComponentModel;
using System.Net;
using System.Net.Http.Headers;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Text.Json;
using Quorleans.Clerk;
using Quorleans.KeyValue.Members;

namespace Quorleans.Hosting;

/// <summary>Sends requests to the peer ports of a cluster's nodes. Thread-safe.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class PeerClient : IPeerDirectory, IDisposable
{
    // A connection must outlast Raft's own wait. Its end drops the late answers from which Raft learns, and costs both nodes a handshake.
    private const int ExtensionsOfPatience = 3;

    private readonly PeerConnections _http;
    private readonly TimeProvider _time;
    private static readonly TimeSpan SeedTimeout = TimeSpan.FromSeconds(1);
    private readonly Lock _learning = new();
    private ClusterConfiguration _file;
    private volatile ClusterConfiguration _now;
    private volatile NodesAnswer _known = NodesAnswer.None;

    /// <summary>Creates the client without sending anything.</summary>
    /// <param name="configuration">The cluster.</param>
    /// <param name="time">The clock for timeouts.</param>
    public PeerClient(ClusterConfiguration configuration, TimeProvider time)
        : this(configuration, time, ProtocolRange.Own)
    {
    }

    /// <summary>Creates a client with the protocol versions of another program.</summary>
    internal PeerClient(ClusterConfiguration configuration, TimeProvider time, ProtocolRange protocol)
    {
        _file = _now = configuration;
        _time = time;
        Certificates = configuration.OpenCertificates(time);
        Refusals = Certificates?.Refusals ?? new RefusalLog(time);
        _http = new PeerConnections(configuration.Cluster, protocol, SendingCertificates, configuration.Credentials, time);
    }

    /// <summary>
    /// Whether the configuration may lack nodes or contain wrong names. A process without a node often has the address of only one node.
    /// </summary>
    internal bool HasSeeds { get; set; }

    /// <summary>The certificates; null if the ports have no TLS.</summary>
    internal ClusterCertificates? Certificates { get; }

    /// <summary>Chooses among the addresses of each node.</summary>
    internal PeerPlaces Places { get; } = new();

    /// <summary>Receives the reasons for refused connections.</summary>
    internal RefusalLog Refusals { get; }

    /// <inheritdoc cref="IPeerDirectory.HasApplicationTls"/>
    internal bool HasApplicationTls => _now.HasApplicationTls;

    /// <summary>Returns the <see cref="NodeHost.ExtensionMs"/> of the node in this process; null if there is none.</summary>
    internal Func<long>? ReadExtensionMs { get; set; }

    /// <inheritdoc cref="IPeerDirectory.Patience"/>
    internal TimeSpan Patience => TimeSpan.FromMilliseconds(ExtensionsOfPatience * (ReadExtensionMs?.Invoke() ?? 0));

    TimeSpan IPeerDirectory.Patience => Patience;

    string? IPeerDirectory.Cluster => _now.Cluster;

    ClusterCertificates? IPeerDirectory.Certificates => Certificates;

    ClusterCredentials? IPeerDirectory.Credentials => _now.Credentials;

    bool IPeerDirectory.HasApplicationTls => HasApplicationTls;

    private ClusterCertificates? SendingCertificates => Certificates is { SendsTls: true } ? Certificates : null;

    /// <summary>The node in this process, if there is one. Requests to it need no network.</summary>
    internal (string Node, PeerService Service)? Local { get; set; }

    /// <summary>Returns whether a test has cut the network to a node; null in production.</summary>
    internal Func<string, bool>? CutOff { get; set; }

    /// <summary>The cluster as this process knows it: with the added nodes, and without the removed ones.</summary>
    public ClusterConfiguration Configuration => _now;

    /// <summary>The cluster's id, or null until this process knows it. Every request then contains it.</summary>
    public Guid? ClusterId { get; set; }

    /// <summary>The last known list of added and removed nodes.</summary>
    public NodesAnswer Known => _known;

    /// <summary>Updates the list of added and removed nodes. An older list than the known one is ignored.</summary>
    public void Learn(NodesAnswer nodes)
    {
        ArgumentNullException.ThrowIfNull(nodes);
        lock (_learning)
        {
            if (nodes.Version <= _known.Version) return;
            (_known, _now) = (nodes, _file.With(nodes));
        }
    }

    /// <summary>Requests the list of all nodes from the seeds, unless one of them has already answered.</summary>
    /// <returns>The reasons why seeds did not answer.</returns>
    internal async Task<IReadOnlyList<string>> FindNodesAsync(CancellationToken cancellationToken)
    {
        List<string> problems = [];
        foreach (ConfiguredNode seed in HasSeeds ? _now.Nodes : [])
        {
            try
            {
                PeerAnswer answer = await SendAsync(seed, HttpMethod.Get, PeerProtocol.AddressesPath, null, SeedTimeout, cancellationToken).ConfigureAwait(false);
                if (JsonSerializer.Deserialize<NodeAddresses>(answer.Bytes, PeerProtocol.Json) is not { Nodes.Count: > 0 } all) continue;
                Use(all.ApplyTo(_file));
                break;
            }
            catch (Exception e) when (e is PeerException or JsonException)
            {
                // Another seed may answer. Nodes with an earlier version do not support this request; their clients need the whole list in the
                // configuration.
                problems.Add($"{seed.PeerUri.Authority}: {e.Message.TrimEnd('.')}");
            }
        }

        return problems;
    }

    /// <summary>Replaces the seeds by the list of all nodes.</summary>
    internal void Use(ClusterConfiguration all)
    {
        lock (_learning) (_file, _now, HasSeeds) = (all, all.With(_known), false);
    }

    /// <summary>Adds the nodes of another node's list that this process does not know.</summary>
    /// <param name="all">The list.</param>
    /// <param name="sender">The other node's own address, which replaces the configured one; null keeps that.</param>
    internal void Meet(NodeAddresses all, NodeAddress? sender)
    {
        NodeAddresses met = sender is null ? all : all with { Nodes = [sender, .. all.Nodes] };
        lock (_learning)
        {
            IEnumerable<ConfiguredNode> nodes = _file.Nodes.Where(node => node.Name != sender?.Name).Concat(met.ApplyTo(_file).Nodes)
                .DistinctBy(static node => node.Name).OrderBy(static node => node.Name, StringComparer.Ordinal);
            _file = _file with { Nodes = [.. nodes] };
            _now = _file.With(_known);
        }
    }

    /// <summary>Sends a request with JSON to the address of a node, whichever node listens there.</summary>
    /// <param name="node">Has the address.</param>
    /// <param name="path">The path.</param>
    /// <param name="request">The body of a POST; null for a GET.</param>
    /// <param name="timeout">The timeout.</param>
    /// <param name="cancellationToken">Cancels the request.</param>
    /// <exception cref="PeerException">The node cannot be reached, or refuses the request.</exception>
    /// <exception cref="JsonException">The response is malformed.</exception>
    internal async Task<T> AskAsync<T>(
        ConfiguredNode node, string path, object? request, TimeSpan timeout, CancellationToken cancellationToken)
    {
        RequireNetwork(node.Name);
        byte[]? body = request is null ? null : JsonSerializer.SerializeToUtf8Bytes(request, PeerProtocol.Json);
        HttpMethod method = body is null ? HttpMethod.Get : HttpMethod.Post;
        Uri place = Places.Find(node);
        try
        {
            PeerAnswer answer = await SendAsync(place, "", method, path, body, timeout, cancellationToken).ConfigureAwait(false);
            return JsonSerializer.Deserialize<T>(answer.Bytes, PeerProtocol.Json) ?? throw new JsonException("The response is null.");
        }
        catch (PeerException failure) when (failure.Code is "Unreachable" or "Timeout")
        {
            Places.Avoid(node, place);
            throw;
        }
    }

    /// <summary>Finds a node by its name, or returns null.</summary>
    internal ConfiguredNode? TryFind(string node) => _now.Nodes.FirstOrDefault(known => known.Name == node);

    Uri? IPeerDirectory.FindPeerPort(string node) => TryFind(node) is { Peer: > 0 } found ? Places.Find(found) : null;

    bool IPeerDirectory.IsCutOff(string node) => CutOff?.Invoke(node) == true;

    void IPeerDirectory.ReportUnreachable(string node, Uri address)
    {
        if (TryFind(node) is { } found) Places.Avoid(found, address);
    }

    /// <inheritdoc/>
    public void Dispose() => _http.Dispose();

    /// <summary>Sends a request.</summary>
    /// <param name="node">The receiver.</param>
    /// <param name="method">GET or POST.</param>
    /// <param name="path">Path and query.</param>
    /// <param name="body">The body, or null.</param>
    /// <param name="timeout">The timeout.</param>
    /// <param name="cancellationToken">Cancels the request.</param>
    /// <returns>The answer.</returns>
    /// <exception cref="PeerException">The node cannot be reached, or refuses the request.</exception>
    internal async Task<PeerAnswer> SendAsync(ConfiguredNode node, HttpMethod method, string path, byte[]? body, TimeSpan timeout, CancellationToken cancellationToken)
    {
        if (Local is { } local && local.Node == node.Name) return await AskLocalAsync(local.Service, method, path, body ?? [], timeout, cancellationToken).ConfigureAwait(false);
        Uri place = Places.Find(node);
        try
        {
            return await SendAsync(place, node.Name, method, path, body, timeout, cancellationToken).ConfigureAwait(false);
        }
        catch (PeerException failure) when (failure.Code is "Unreachable" or "Timeout" or "OtherNode" or "OtherCluster" or "NoPeer")
        {
            Places.Avoid(node, place);
            throw;
        }
    }

    /// <summary>Sends a GET request to a node's peer port at the given address instead of the known one. The request uses the network even if the node is in this process.</summary>
    /// <exception cref="PeerException">There is no answer, or another node or program answers.</exception>
    internal Task<PeerAnswer> AskAtAsync(IPAddress address, ConfiguredNode node, string path, TimeSpan timeout, CancellationToken cancellationToken) =>
        SendAsync(new UriBuilder(node.PeerUri) { Host = address.ToString() }.Uri, node.Name, HttpMethod.Get, path, null, timeout, cancellationToken);

    private async Task<PeerAnswer> SendAsync(Uri place, string node, HttpMethod method, string path, byte[]? body, TimeSpan timeout, CancellationToken cancellationToken)
    {
        RequireNetwork(node);
        using CancellationTokenSource limit = new(timeout, _time);
        using CancellationTokenSource either = CancellationTokenSource.CreateLinkedTokenSource(limit.Token, cancellationToken);
        using HttpRequestMessage request = new(method, new Uri(place, path)) { Version = HttpVersion.Version20, VersionPolicy = HttpVersionPolicy.RequestVersionExact };
        if (body is not null)
        {
            request.Content = new ByteArrayContent(body);
            request.Content.Headers.ContentType = new MediaTypeHeaderValue("application/octet-stream");
        }

        if (!HasSeeds && node.Length > 0) request.Headers.Add(PeerProtocol.NodeHeader, node);
        if (ClusterId is { } id) request.Headers.Add(PeerProtocol.ClusterIdHeader, id.ToString());
        try
        {
            using HttpResponseMessage response = await _http.SendAsync(request, either.Token).ConfigureAwait(false);
            string? leader = Header(response, PeerProtocol.LeaderHeader);
            if (!response.IsSuccessStatusCode) throw await FailureAsync(response, leader, either.Token).ConfigureAwait(false);
            byte[] bytes = await response.Content.ReadAsByteArrayAsync(either.Token).ConfigureAwait(false);
            _ = long.TryParse(Header(response, PeerProtocol.LogTimeHeader), out long time);
            return new PeerAnswer(bytes, time, response.Headers.Date);
        }
        catch (PeerException failure) when (failure.Code is "OtherNode" or "OtherCluster" or "OtherProtocol" or "NoPeer")
        {
            // The DNS may have given an old address. The name is looked up again only for a new connection.
            _http.Forget(place);
            throw;
        }
        catch (OperationCanceledException cause) when (!cancellationToken.IsCancellationRequested)
        {
            throw new PeerException("Timeout", $"no answer within {timeout.TotalSeconds:0.#} s", null, cause);
        }
        // A connection that fails while it is established throws the socket's exception.
        catch (Exception cause) when (cause is HttpRequestException or SocketException)
        {
            throw new PeerException("Unreachable", Explain(cause), null, cause);
        }
    }

    private void RequireNetwork(string node)
    {
        if (CutOff?.Invoke(node) == true) throw new PeerException("Unreachable", "the test has cut the network", null, null);
    }

    private string Explain(Exception failure)
    {
        Exception cause = failure.InnerException is SocketException or AuthenticationException or IOException
            ? failure.InnerException
            : failure;
        if (cause is SocketException or AuthenticationException) return cause.Message;
        // A node that refuses a certificate, or a connection without TLS, only closes the connection.
        return $"{cause.Message.TrimEnd('.')} (if this repeats, "
            + (SendingCertificates?.DescribeRefusal() ?? "the node may use TLS, which this process does not") + ")";
    }

    private async Task<PeerAnswer> AskLocalAsync(PeerService service, HttpMethod method, string path, byte[] body, TimeSpan timeout, CancellationToken cancellationToken)
    {
        try
        {
            return await service.AnswerAsync(method, path, body).WaitAsync(timeout, _time, cancellationToken).ConfigureAwait(false);
        }
        catch (TimeoutException cause)
        {
            throw new PeerException("Timeout", $"no answer within {timeout.TotalSeconds:0.#} s", null, cause);
        }
    }

    private static string? Header(HttpResponseMessage response, string name) => response.Headers.TryGetValues(name, out IEnumerable<string>? values) ? values.First() : null;

    private static async Task<PeerException> FailureAsync(HttpResponseMessage response, string? leader, CancellationToken cancellationToken)
    {
        PeerFailure? failure = null;
        try
        {
            if (response.Content.Headers.ContentType?.MediaType == "application/json")
                failure = await response.Content.ReadFromJsonAsync<PeerFailure>(PeerProtocol.Json, cancellationToken).ConfigureAwait(false);
        }
        catch (JsonException)
        {
            // The server is not a peer.
        }

        return new PeerException(failure?.Code ?? "NoPeer", failure?.Error ?? $"HTTP status {(int)response.StatusCode} without a reason; is this a peer port of Quorleans?", leader, null);
    }
}

/// <summary>A peer's answer.</summary>
/// <param name="Bytes">The body.</param>
/// <param name="LogTimeMs">The group's log time, if the request was for the table.</param>
/// <param name="SentAt">The time by the peer's clock; null if the peer is in this process.</param>
internal readonly record struct PeerAnswer(byte[] Bytes, long LogTimeMs, DateTimeOffset? SentAt = null);

/// <summary>A peer cannot be reached, or refuses a request.</summary>
/// <param name="code">See <see cref="PeerFailure"/>; <c>Timeout</c>, <c>Unreachable</c> or <c>NoPeer</c> if no peer has answered.</param>
/// <param name="message">The error message.</param>
/// <param name="leader">The node of the group's leader, as far as the peer knows.</param>
/// <param name="cause">The cause, or null.</param>
internal sealed class PeerException(string code, string message, string? leader, Exception? cause) : Exception(message, cause)
{
    public string Code { get; } = code;

    public string? Leader { get; } = leader;
}
