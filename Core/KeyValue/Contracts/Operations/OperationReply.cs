using System.ComponentModel;

namespace Quorleans.KeyValue;

/// <summary>The result of an operation.</summary>
/// <param name="status">The outcome.</param>
/// <param name="version">The version, or 0.</param>
/// <param name="value">The value that it returns.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly ref struct OperationReply(OperationStatus status, long version, ReadOnlySpan<byte> value = default)
{
    /// <summary>The outcome.</summary>
    public OperationStatus Status { get; } = status;

    /// <summary>See <see cref="OperationStatus"/>; 0 if it does not apply.</summary>
    public long Version { get; } = version;

    /// <summary>The value that the operation returns. Valid until the key is set again.</summary>
    public ReadOnlySpan<byte> Value { get; } = value;
}
