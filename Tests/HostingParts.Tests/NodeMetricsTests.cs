using System.Diagnostics.Metrics;
using System.Net;
using Microsoft.Extensions.Logging.Abstractions;
using Quorleans.Grains.Raft;
using Quorleans.Hosting;
using Quorleans.Raft;
using Quorleans.Raft.Node;
using Quorleans.Tests.Shared;

namespace Quorleans.HostingParts.Tests;

public sealed class NodeMetricsTests : IDisposable
{
    private readonly TestDirectory _folder = TestDirectory.OnDisk();

    public void Dispose() => _folder.Dispose();

    // OpenTelemetry combines instruments of the same name, and forgets them all when one of their meters ends.
    [Fact]
    public async Task NodesOfAProcess_ShareTheInstruments_AndOneThatStopsLeavesThemToTheOthers()
    {
        const string syncs = "quorleans.wal.syncs";
        int instruments = 0, ended = 0;
        HashSet<string> nodes = [];
        using MeterListener listener = new()
        {
            InstrumentPublished = (instrument, self) =>
            {
                if (instrument.Name != syncs) return;
                instruments++;
                self.EnableMeasurementEvents(instrument);
            },
            MeasurementsCompleted = (_, _) => ended++,
        };
        listener.SetMeasurementEventCallback<long>((_, _, tags, _) => nodes.Add((string)tags[0].Value!));
        listener.Start();

        await using (await OpenAsync("left"))
        {
            await using (await OpenAsync("gone")) Assert.Superset(new HashSet<string> { "left", "gone" }, Read());
            Assert.Equal((1, 0), (instruments, ended));
            Assert.Contains("left", Read());
            Assert.DoesNotContain("gone", Read());
        }

        HashSet<string> Read()
        {
            nodes.Clear();
            listener.RecordObservableInstruments();
            return nodes;
        }
    }

    [Fact]
    public async Task ElectionTimeout_OfACalmNode_IsTheConfiguredOneInSeconds()
    {
        double? seconds = null;
        using MeterListener listener = new();
        listener.InstrumentPublished = static (instrument, self) =>
        {
            if (instrument is { Name: "quorleans.raft.election_timeout", Unit: "s" }) self.EnableMeasurementEvents(instrument);
        };
        listener.SetMeasurementEventCallback<double>((_, value, tags, _) => seconds = tags[0].Value is "calm" ? value : seconds);
        listener.Start();
        await using (await OpenAsync("calm")) listener.RecordObservableInstruments();
        Assert.Equal(0.28, seconds);
    }

    private Task<NodeService> OpenAsync(string name)
    {
        string data = Path.Combine(_folder.Path, name);
        ClusterDescription cluster = ClusterFile.Create(data, [new NodeOptions { Name = name, DataDirectory = data, SiloPort = 0, GatewayPort = 0 }]);
        return NodeService.OpenAsync(new NodeServiceOptions { Node = name, DataDirectory = data }, cluster, new NoTransport(), NullLogger.Instance);
    }

    private sealed class NoTransport : IRaftTransport
    {
        public Task<byte[]> SendAsync(GroupId group, Member to, MessageKind kind, byte[] frame) => Task.FromException<byte[]>(new WebException("nobody else is here"));

        public Task<byte[][]> SendBatchAsync(string node, GroupFrame[] frames) => Task.FromException<byte[][]>(new WebException("nobody else is here"));
    }
}
