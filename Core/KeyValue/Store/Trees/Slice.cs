namespace Quorleans.KeyValue.Store;

/// <summary>An immutable byte string: an array, or a part of a page that other keys and values of the same leaf share (<see cref="ItemPages"/>).</summary>
/// <param name="array">The array.</param>
/// <param name="offset">The position in the array.</param>
/// <param name="length">Its length.</param>
internal readonly struct Slice(byte[] array, int offset, int length)
{
    /// <summary>The array.</summary>
    public byte[] Array => array;

    /// <summary>Its length.</summary>
    public int Length => length;

    /// <summary>Whether the array contains other bytes, too.</summary>
    public bool IsPiece => length < array.Length;

    /// <summary>The bytes.</summary>
    public ReadOnlySpan<byte> Span => new(array, offset, length);

    /// <summary>Creates a slice of a whole array.</summary>
    public static Slice Of(byte[] array) => new(array, 0, array.Length);

    /// <summary>Returns the same bytes in their own array, for keys that may outlive the page.</summary>
    public Slice Alone() => IsPiece ? Of(Span.ToArray()) : this;
}
