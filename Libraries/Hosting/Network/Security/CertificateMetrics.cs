using System.Collections.Concurrent;
using System.Diagnostics.Metrics;
using Quorleans.Grains.Raft;

namespace Quorleans.Hosting;

/// <summary>Publishes the time for which a node's certificate is still valid, until the node closes.</summary>
internal sealed class CertificateMetrics : IDisposable
{
    private static readonly Meter Meter = new(NodeMetrics.MeterName);
    private static readonly ConcurrentDictionary<CertificateMetrics, bool> Nodes = new();
    private readonly KeyValuePair<string, object?> _node;
    private readonly ClusterCertificates _certificates;

    static CertificateMetrics() => Meter.CreateObservableGauge(
        "quorleans.tls.expires_in", static () => Nodes.Keys.Select(static node => node.Measure()), "s",
        "The time until the node's certificate, or one of its authorities, expires.");

    public CertificateMetrics(string node, ClusterCertificates certificates)
    {
        (_node, _certificates) = (new("node", node), certificates);
        Nodes[this] = true;
    }

    public void Dispose() => Nodes.TryRemove(this, out _);

    private Measurement<long> Measure() => new((long)(_certificates.Expiry - DateTimeOffset.UtcNow).TotalSeconds, _node);
}
