using Quorleans.Raft;

namespace Quorleans.KeyValue.Store;

public sealed partial class KeyValueStateMachine
{
    /// <summary>The formats that the program supports. Default: <see cref="ClusterFormats.Own"/>.</summary>
    public ClusterFormats Formats { get; init; } = ClusterFormats.Own;

    /// <summary>
    /// The group's cluster version. The initial value is the version with which the group begins. Default: <see cref="ClusterFormats.Newest"/>.
    /// </summary>
    public int ClusterVersion
    {
        get => Volatile.Read(ref _state.Version);
        init => _state.Version = value;
    }

    /// <inheritdoc/>
    public int VersionNeededBy(ReadOnlySpan<byte> payload) => Formats.NeededBy(payload);

    private ReadOnlyMemory<byte> ApplyVersion(in LogEntry entry)
    {
        ValidationError error = RaiseVersion.Read(entry.Payload.Span, Formats, out int version);
        Invariant.Check(!error.IsError, $"the committed entry {entry.Index} cannot be applied: {error.Message}");
        // Two leaders may have proposed the entry. The version never decreases.
        Volatile.Write(ref _state.Version, Math.Max(_state.Version, version));
        return default;
    }
}
