using Quorleans.Providers.Storage;

namespace Quorleans.Testing;

/// <summary>A failure that waits for a grain's write; see <see cref="TestStore.FailNextWrite"/>.</summary>
public sealed class WriteFault
{
    // The hash tag of a state's key is {SERVICE/TYPE/KEY}. Providers may differ in the service, so only the rest is compared.
    private readonly byte[] _endOfTag;
    private volatile bool _hasOccurred;

    internal WriteFault(GrainId grain, WriteFailure failure)
    {
        _endOfTag = new StateKeys(serviceId: "", keyPrefix: "").Of(grain, stateName: "").Tag[1..];
        Failure = failure;
    }

    /// <summary>Whether it has failed a write. Assert this if the grain handles the exception, so the test cannot see it.</summary>
    public bool HasOccurred { get => _hasOccurred; internal set => _hasOccurred = value; }

    internal WriteFailure Failure { get; }

    internal bool Concerns(StateKey key) => key.Tag.AsSpan().EndsWith(_endOfTag);
}
