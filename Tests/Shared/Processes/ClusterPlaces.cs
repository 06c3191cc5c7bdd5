using System.Globalization;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Text.Json;

namespace Quorleans.Tests.Shared.Processes;

/// <summary>The configuration file of a cluster, and the addresses of its nodes.</summary>
internal abstract class ClusterPlaces
{
    private static readonly HttpClient Web = new(new SocketsHttpHandler
    {
        // This client only asks whether a node is ready. The TLS tests check certificates themselves.
        UseProxy = false, SslOptions = new SslClientAuthenticationOptions { RemoteCertificateValidationCallback = static (_, certificate, _, _) => certificate is not null },
    })
    {
        Timeout = TimeSpan.FromSeconds(5),
    };
    private readonly NodePlace[] _places;

    /// <summary>Writes the configuration file.</summary>
    /// <param name="folder">Holds the configuration and the nodes' data.</param>
    /// <param name="places">The nodes.</param>
    protected ClusterPlaces(string folder, NodePlace[] places)
    {
        _places = places;
        Nodes = [.. places.Select(static place => place.Name)];
        Config = Path.Combine(folder, "cluster.json");
        string list = string.Join(",\n", places.Select(static place => string.Create(CultureInfo.InvariantCulture,
            $$"""    { "name": "{{place.Name}}", "address": "{{place.Address}}", "silo": {{place.FirstPort}}, "gateway": {{place.FirstPort + 1}}, "http": {{place.FirstPort + 2}}, "peer": {{place.FirstPort + 3}}{{DataOf(place)}} }""")));
        File.WriteAllText(Config, $$"""
            {
              "cluster": "test",
              "nodes": [
            {{list}}
              ]
            }
            """);
    }

    /// <summary>The configuration file.</summary>
    public string Config { get; }

    /// <summary>The nodes' names.</summary>
    public IReadOnlyList<string> Nodes { get; }

    /// <summary>Whether the configuration has certificates, so that all ports have TLS.</summary>
    public bool HasTls { get; set; }

    /// <summary>Adds settings to the configuration file, such as <c>"users": true</c>.</summary>
    public void AddSettings(string settings) =>
        File.WriteAllText(Config, File.ReadAllText(Config).Replace("\"nodes\"", $"{settings},\n  \"nodes\"", StringComparison.Ordinal));

    /// <summary>Leaves replicas and leaders to the test's own commands, as in a cluster that began without the autopilot.</summary>
    public void DisableAutopilot() => AddSettings("\"autopilot\": { \"enabled\": false }");

    /// <summary>Secures the cluster with a new secret.</summary>
    public void UseSecret()
    {
        string secret = Convert.ToBase64String(System.Security.Cryptography.RandomNumberGenerator.GetBytes(32));
        File.WriteAllText(Path.Combine(Path.GetDirectoryName(Config)!, "cluster.secret"), secret);
        AddSettings("\"secretFile\": \"cluster.secret\"");
        HasTls = true;
    }

    /// <summary>The address of a node's pages.</summary>
    public Uri Http(string node)
    {
        NodePlace place = Place(node);
        return new Uri(string.Create(CultureInfo.InvariantCulture, $"{(HasTls ? "https" : "http")}://{place.Address}:{place.FirstPort + 2}"));
    }

    /// <summary>Asks a node's page <c>/readyz</c> whether the node is ready. Also returns the page's text, or the error.</summary>
    public async Task<(bool IsReady, string Text)> AskReadyAsync(string node, CancellationToken cancellationToken = default)
    {
        try
        {
            using HttpResponseMessage answer = await Web.GetAsync(new Uri(Http(node), "/readyz"), cancellationToken);
            return (answer.StatusCode == HttpStatusCode.OK, await answer.Content.ReadAsStringAsync(cancellationToken));
        }
        catch (Exception e) when (e is HttpRequestException or SocketException || (e is OperationCanceledException && !cancellationToken.IsCancellationRequested))
        {
            return (false, e.Message);
        }
    }

    /// <summary>Finds a node's address, ports and data directory.</summary>
    protected NodePlace Place(string node) => Array.Find(_places, place => place.Name == node) ?? throw new ArgumentException($"There is no node {node}.", nameof(node));

    private static string DataOf(NodePlace place) => place.Data is null ? "" : $$""", "data": {{JsonSerializer.Serialize(place.Data)}}""";
}
