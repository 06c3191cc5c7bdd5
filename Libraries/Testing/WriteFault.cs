using Quorleans.Providers.Storage;

namespace Quorleans.Testing;

/// <summary>A failure that waits for a grain's write; see <see cref="TestStore.FailNextWrite"/>.</summary>
public sealed class WriteFault : IDisposable
{
    // The hash tag of a state's key is {SERVICE/TYPE/KEY}. Providers may differ in the service, so only the rest is compared.
    private readonly byte[] _endOfTag;
    private readonly ClusterFaults _cluster;
    private volatile bool _hasOccurred;

    internal WriteFault(GrainId grain, WriteFailure failure, ClusterFaults cluster)
    {
        _cluster = cluster;
        _endOfTag = new StateKeys(serviceId: "", keyPrefix: "").Of(grain, stateName: "").Tag[1..];
        Failure = failure;
    }

    /// <summary>Whether it has failed a write. Assert this if the grain handles the exception, so the test cannot see it.</summary>
    public bool HasOccurred { get => _hasOccurred; internal set => _hasOccurred = value; }

    internal WriteFailure Failure { get; }

    /// <summary>Withdraws the fault if it has not occurred, so that it cannot hit the next test of a shared cluster.</summary>
    public void Dispose() => _cluster.Remove(this);

    internal bool Concerns(StateKey key) => key.Tag.AsSpan().EndsWith(_endOfTag);
}
