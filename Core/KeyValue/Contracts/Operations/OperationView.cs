using System.ComponentModel;

namespace Quorleans.KeyValue;

/// <summary>An operation on a key as it is read from a batch or a transaction; key and value are slices of that.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public ref struct OperationView
{
    /// <summary>The kind of operation.</summary>
    public OperationKind Kind { get; internal set; }

    /// <summary>Its number, if it takes one (<see cref="OperationInfo.Number"/>).</summary>
    public long Number { get; internal set; }

    /// <summary>The key.</summary>
    public ReadOnlySpan<byte> Key { get; internal set; }

    /// <summary>Its bytes, if it takes any (<see cref="OperationInfo.Value"/>); of a transaction, the encoded transaction.</summary>
    public ReadOnlySpan<byte> Value { get; internal set; }
}
