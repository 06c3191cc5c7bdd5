using System.Diagnostics;
using System.Globalization;
using System.Net;
using System.Net.Sockets;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Quorleans.Raft.Node;

namespace Quorleans.Hosting;

/// <summary>
/// The server of a node's peer port (see <see cref="PeerProtocol"/>). It starts before everything else, because other nodes need it for their start.
/// </summary>
internal sealed class PeerServer : IAsyncDisposable
{
    private static readonly TimeSpan StopTimeout = TimeSpan.FromSeconds(1);
    private readonly PeerClient _peers;
    private readonly PeerService _service;
    private WebApplication? _app;
    private string _name = "";

    /// <summary>Creates the server without listening.</summary>
    /// <param name="peers">Has the cluster's name, and its id once it is known.</param>
    /// <param name="bootstrap">Answers requests about the cluster's creation.</param>
    public PeerServer(PeerClient peers, Bootstrapper bootstrap) : this(peers, new PeerService(peers, bootstrap))
    {
    }

    /// <summary>Creates the server for a service that this process also uses directly.</summary>
    public PeerServer(PeerClient peers, PeerService service) => (_peers, _service) = (peers, service);

    /// <summary>The node, or null while it is not open.</summary>
    public RaftNode? Raft
    {
        get => _service.Raft;
        set => _service.Raft = value;
    }

    /// <summary>The clock for the timeout of handshakes.</summary>
    public TimeProvider Time { get; init; } = TimeProvider.System;

    /// <summary>Starts listening.</summary>
    /// <param name="node">This node.</param>
    /// <param name="logging">Configures its logging; null for none.</param>
    /// <param name="cancellationToken">Cancels the start.</param>
    /// <param name="second">A second address of this machine to listen on; null for none.</param>
    /// <exception cref="ClusterException">The port is in use, or the address is not one of this machine.</exception>
    public async Task StartAsync(ConfiguredNode node, Action<ILoggingBuilder>? logging, CancellationToken cancellationToken, IPAddress? second = null)
    {
        _name = node.Name;
        WebApplicationBuilder builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions { ApplicationName = "peer" });
        logging?.Invoke(builder.Logging);
        builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel =>
        {
            kestrel.AddServerHeader = false;
            kestrel.Limits.MaxRequestBodySize = PeerProtocol.MaximumBytes;
            kestrel.Limits.MaxRequestHeadersTotalSize = 8 << 10;
            kestrel.Limits.MaxConcurrentConnections = 1024;
            kestrel.Limits.Http2.MaxStreamsPerConnection = 256;
            IPAddress first = node.ListeningAddress;
            Listen(kestrel, first);
            bool isEverywhere = first.Equals(IPAddress.Any) || first.Equals(IPAddress.IPv6Any);
            if (second is not null && !second.Equals(first) && !isEverywhere) Listen(kestrel, second);
        });
        builder.Services.AddSingleton<IConnectionListenerFactory>(
            _ => new PeerListener(new DirectServer(_name, _peers, _service), new PendingHandshakes(_peers.Refusals, Time)));
        builder.Services.AddSingleton<IHostLifetime, ManualHostLifetime>();
        // ASP.NET Core's own sources would put each request into the application's traces. A disposed source has no listeners.
        ActivitySource silent = new("peer");
        silent.Dispose();
        builder.Services.AddSingleton(silent).AddSingleton(static _ => new DiagnosticListener("peer"));
        _app = builder.Build();
        _app.Run(AnswerAsync);
        try
        {
            await _app.StartAsync(cancellationToken).ConfigureAwait(false);
        }
        catch (IOException cause) when (cause.InnerException is AddressInUseException)
        {
            throw new ClusterException(ClusterError.PortInUse,
                $"Node '{node.Name}' cannot listen on {new IPEndPoint(node.Address, node.Peer)}, its peer port: another program uses it. "
                + "Stop that program, or choose another port. If that program is a node that this process shall join, name its address in "
                + $"{QuorleansOptions.Section}:{nameof(QuorleansOptions.Join)} instead of {nameof(QuorleansOptions.Nodes)}.", cause);
        }
        catch (SocketException cause)
        {
            throw new ClusterException(ClusterError.Configuration,
                $"Node '{node.Name}' cannot listen on {new IPEndPoint(node.Address, node.Peer)}, its peer port: {cause.Message.TrimEnd('.')}. Correct the address and the port of the node: Nodes and Port in {QuorleansOptions.Section}, or cluster.json. "
                + "If other machines know this one by another address, use a DNS name.", cause);
        }

        void Listen(KestrelServerOptions kestrel, IPAddress address) => kestrel.Listen(address, node.Peer, listen =>
        {
            listen.Protocols = HttpProtocols.Http2;
            _peers.Certificates?.Secure(listen);
        });
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        if (Atomic.Take(ref _app) is not { } app) return;
        using CancellationTokenSource limit = new(StopTimeout);
        try
        {
            await app.StopAsync(limit.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException)
        {
            // Peers see a closed connection in either case.
        }

        await app.DisposeAsync().ConfigureAwait(false);
    }

    private async Task AnswerAsync(HttpContext http)
    {
        HttpResponse response = http.Response;
        try
        {
            Check(http.Request);
            string pathAndQuery = http.Request.Path.Value + http.Request.QueryString.Value;
            bool hasBody = HttpMethods.IsPost(http.Request.Method) && http.Request.Path != PeerProtocol.BootstrapPath;
            byte[] body = hasBody ? await ReadAsync(http).ConfigureAwait(false) : [];
            if (IsTls(http) && !ClusterCertificates.IsOpenToNode(http.Connection.ClientCertificate)
                && await _service.RefuseClientAsync(http.Request.Method, pathAndQuery, body, ClusterCredentials.ReadHeader(http.Request.Headers.Authorization)).ConfigureAwait(false) is { } refusal)
                throw new PeerException("Forbidden", refusal, null, null);
            PeerSender sender = new(http.Connection.RemoteIpAddress ?? IPAddress.None, IsTls(http));
            PeerAnswer answer = await _service.AnswerAsync(new HttpMethod(http.Request.Method), pathAndQuery, body, sender)
                .ConfigureAwait(false);
            if (answer.LogTimeMs != 0) response.Headers[PeerProtocol.LogTimeHeader] = answer.LogTimeMs.ToString(CultureInfo.InvariantCulture);
            response.ContentLength = answer.Bytes.Length;
            await response.Body.WriteAsync(answer.Bytes, http.RequestAborted).ConfigureAwait(false);
        }
        catch (PeerException failure)
        {
            response.StatusCode = StatusOf(failure.Code);
            if (failure.Leader is { } leader) response.Headers[PeerProtocol.LeaderHeader] = leader;
            await response.WriteAsJsonAsync(new PeerFailure(failure.Code, failure.Message), PeerProtocol.Json, http.RequestAborted).ConfigureAwait(false);
        }
    }

    // The request's scheme is the peer's own word, so it decides nothing.
    internal static bool IsTls(HttpContext http) => http.Features.Get<ITlsConnectionFeature>() is not null;

    private static int StatusOf(string code) => code switch
    {
        "OtherProtocol" or "Invalid" => StatusCodes.Status400BadRequest,
        "Forbidden" => StatusCodes.Status403Forbidden,
        "NoPeer" => StatusCodes.Status404NotFound,
        "OtherCluster" or "OtherNode" or "Refused" => StatusCodes.Status409Conflict,
        "TooLarge" => StatusCodes.Status413PayloadTooLarge,
        nameof(OutcomeStatus.NotLeader) => StatusCodes.Status421MisdirectedRequest,
        _ => StatusCodes.Status503ServiceUnavailable,
    };

    // Requests of another cluster or protocol are refused before their content is read.
    private void Check(HttpRequest request)
    {
        string version = request.Headers[PeerProtocol.VersionHeader].ToString();
        if (ProtocolRange.TryParse(version) is not { } theirs || ProtocolRange.Own.Agree(theirs) is null)
            throw new PeerException("OtherProtocol",
                version.Length == 0 ? $"the request has no header {PeerProtocol.VersionHeader}" : $"the sender supports protocol {version}; this node supports {ProtocolRange.Own}. Upgrade the older of the two, by one version at a time", null, null);
        string cluster = request.Headers[PeerProtocol.ClusterHeader].ToString();
        if (cluster != _peers.Configuration.Cluster) throw new PeerException("OtherCluster", $"this node is in the cluster '{_peers.Configuration.Cluster}', not in '{cluster}'", null, null);
        // A beacon is meant to find other stores.
        if (request.Path == PeerProtocol.BeaconPath) return;
        string node = request.Headers[PeerProtocol.NodeHeader].ToString();
        if (node.Length > 0 && node != _name) throw new PeerException("OtherNode", $"this node is '{_name}', not '{node}'", null, null);
        string id = request.Headers[PeerProtocol.ClusterIdHeader].ToString();
        if (id.Length > 0 && _peers.ClusterId is { } own && id != own.ToString()) throw new PeerException("OtherCluster", $"this node is in the cluster {own}, not in {id}", null, null);
    }

    private static async Task<byte[]> ReadAsync(HttpContext http)
    {
        if (http.Request.ContentLength is not { } length || length > PeerProtocol.MaximumBytes)
            throw new PeerException("TooLarge", http.Request.ContentLength is { } given ? $"the request has {given} bytes; the limit is {PeerProtocol.MaximumBytes}" : "the request has no Content-Length", null, null);
        byte[] bytes = new byte[length];
        await http.Request.Body.ReadExactlyAsync(bytes, http.RequestAborted).ConfigureAwait(false);
        return bytes;
    }
}
