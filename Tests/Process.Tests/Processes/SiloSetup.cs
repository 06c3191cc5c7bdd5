using System.Globalization;

namespace Quorleans.Processes.Tests.Processes;

/// <summary>How a silo is started: the same again after each of its deaths.</summary>
/// <param name="Data">Its data directory.</param>
internal sealed record SiloSetup(string Data)
{
    private const int MostNodes = 9;

    public int Nodes { get; init; } = 3;

    /// <summary>Environment variables in addition to those of this process.</summary>
    public IReadOnlyDictionary<string, string>? Environment { get; init; }

    /// <summary>Its working directory; null for that of temporary files.</summary>
    public string? Folder { get; init; }

    // One run of ports for all: http, then gateways, then silos.
    public int FirstPort { get; init; } = Ports.FindRun(1 + (2 * MostNodes));

    public string HttpAddress => Address(FirstPort);

    public Uri Http => new($"http://{HttpAddress}");

    public bool Dashboard { get; init; }

    /// <summary>The highest cluster version; null for the newest.</summary>
    public int? HighestVersion { get; init; }

    /// <summary>The folder for scheduled backups; null for none.</summary>
    public string? Backups { get; init; }

    public int GatewayPort => FirstPort + 1;

    public int SiloPort => FirstPort + 1 + MostNodes;

    public IReadOnlyList<int> Gateways => [.. Enumerable.Range(GatewayPort, Nodes)];

    public IReadOnlyList<string> Arguments =>
    [
        "--data", Data, "--nodes", Text(Nodes), "--http", Text(FirstPort), "--gateway-port", Text(GatewayPort), "--silo-port", Text(SiloPort),
        .. Dashboard ? (string[])[] : ["--no-dashboard"],
        .. HighestVersion is { } version ? (string[])["--highest-version", Text(version)] : [],
        .. Backups is { } folder ? (string[])["--backup-folder", folder] : [],
    ];

    /// <summary>The arguments with which a client command finds the silo.</summary>
    public IReadOnlyList<string> ClientArguments => ["--gateway", string.Join(",", Gateways.Select(Address)), "--http", HttpAddress];

    private static string Address(int port) => $"127.0.0.1:{Text(port)}";

    private static string Text(int number) => number.ToString(CultureInfo.InvariantCulture);
}
