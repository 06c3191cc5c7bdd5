using System.Diagnostics.Metrics;
using Quorleans.Processes.Tests.Processes;
using Quorleans.Tests.Shared;

namespace Quorleans.Processes.Tests;

/// <summary>
/// Errors, alarms and metrics about certificates and users, in a cluster whose certificates have an intermediate authority.
/// </summary>
public sealed class TlsErrorTests : IDisposable
{
    private readonly TestDirectory _data = TestDirectory.OnDisk();
    private readonly TestAuthority _root = new();

    private string Certificates => Path.Combine(_data.Path, "certs");

    public void Dispose()
    {
        _root.Dispose();
        _data.Dispose();
    }

    [Fact, Slow]
    public async Task ChainsWork_AndErrorsAndAlarmsNameTheirCause()
    {
        using TestAuthority issuer = new(_root);
        Directory.CreateDirectory(Certificates);
        await File.WriteAllTextAsync(Path.Combine(Certificates, "ca.crt"), _root.Pem);
        foreach (string name in (string[])["n1", "n2", "client"]) issuer.Write(Certificates, name, isNode: name != "client");
        NodePlace[] places = NodePlace.OnLoopback(2);
        await using HostedCluster cluster = new(_data.Path, places) { HasTls = true };
        string plain = await File.ReadAllTextAsync(cluster.Config), plainConfig = Path.Combine(_data.Path, "plain.json");
        await File.WriteAllTextAsync(plainConfig, plain);
        await File.WriteAllTextAsync(
            cluster.Config, plain.Replace("\"nodes\"", "\"tls\": {}, \"users\": true, \"nodes\"", StringComparison.Ordinal));
        await cluster.StartAsync("n1", "n2");
        ClientRun put = await cluster.ClientAsync("put", "k", "v");
        Assert.True(put.Status == 0, put.Error);

        await AlarmsAsync(cluster);
        await ErrorsAsync(cluster, issuer);
        string gateway = FormattableString.Invariant($"127.0.0.1:{places[0].FirstPort + 1}");
        string http = FormattableString.Invariant($"127.0.0.1:{places[0].FirstPort + 2}");
        string[][] commands = [["get", "k", "--config", plainConfig], ["get", "k", "--gateway", gateway], ["doctor", "--http", http]];
        foreach (string[] command in commands)
        {
            ClientRun run = await ClientProcess.RunHereAsync([.. command, "--timeout", "3"]);
            Assert.Contains("it uses TLS", run.Error, StringComparison.Ordinal);
        }
    }

    // The test's certificates are valid for one day.
    private static async Task AlarmsAsync(HostedCluster cluster)
    {
        await Eventually.Holds("doctor has all alarms", async () => await cluster.ClientAsync("doctor", "--json") is { Status: 1 } run
            && ((string[])["certificate of node n1", "certificate of node n2", "client.crt", "no-users"])
                .All(text => run.Output.Contains(text, StringComparison.Ordinal)));

        List<long> seconds = [];
        using MeterListener listener = new();
        listener.InstrumentPublished = static (instrument, own) =>
        {
            if (instrument.Name == "quorleans.tls.expires_in") own.EnableMeasurementEvents(instrument);
        };
        listener.SetMeasurementEventCallback<long>((_, value, _, _) => seconds.Add(value));
        listener.Start();
        listener.RecordObservableInstruments();
        Assert.Contains(seconds, static left => left is > 0 and <= 86_400);
    }

    private async Task ErrorsAsync(HostedCluster cluster, TestAuthority issuer)
    {
        issuer.Write(Certificates, "client", isNode: false, isExpired: true);
        await FailsAsync(cluster, "client.crt' expired on");

        using TestAuthority other = new();
        other.Write(Certificates, "client", isNode: false);
        await FailsAsync(cluster, "it refuses this process's certificate");

        issuer.Write(Certificates, "client", isNode: false);
        foreach (string node in cluster.Nodes) issuer.Write(Certificates, node, isNode: true, isExpired: true);
        await FailsAsync(cluster, "the certificate 'CN=test' expired on");
    }

    // A node reads new files within a second.
    private static async Task FailsAsync(HostedCluster cluster, string cause)
    {
        foreach (string[] command in (string[][])[["get", "k"], ["doctor"], ["user", "list"]])
        {
            await Eventually.Holds($"{command[0]} says: {cause}", async () =>
                await cluster.ClientAsync(command) is { Status: 1 } run && run.Error.Contains(cause, StringComparison.Ordinal));
        }
    }
}
