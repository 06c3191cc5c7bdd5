using System.Buffers;

namespace Quorleans.MapReduce;

/// <summary>
/// The bytes of a type between mapper and reducer. They show their own end, and keys sort by them. JSON would neither sort nor
/// carry private state. Nodes of different releases exchange these bytes, so they never change: see docs/internals/on-disk-mapreduce.md.
/// </summary>
internal abstract class Layout
{
    /// <summary>Whether equal values can be told apart, such as 1.0m and 1.00m.</summary>
    public virtual bool HasVariants => false;

    public abstract void Write(object? value, LayoutWriter to);

    public abstract object? Read(ref LayoutReader from);
}

/// <summary>The target of a <see cref="Layout"/>.</summary>
/// <param name="IsKey">Whether to leave out the differences between equal values.</param>
/// <param name="Depth">The number of objects around the value.</param>
internal readonly record struct LayoutWriter(IBufferWriter<byte> Buffer, bool IsKey, int Depth = 0)
{
    public void Byte(int value) => Buffer.Write([(byte)value]);
}

/// <summary>The source of a <see cref="Layout"/>.</summary>
internal ref struct LayoutReader(ReadOnlySpan<byte> bytes, bool isKey)
{
    public ReadOnlySpan<byte> Rest { get; private set; } = bytes;

    public bool IsKey { get; } = isKey;

    public byte Byte() => Take(1)[0];

    public ReadOnlySpan<byte> Take(int count)
    {
        ReadOnlySpan<byte> taken = Rest[..count];
        Rest = Rest[count..];
        return taken;
    }
}

/// <summary>A value that may be null, which sorts first.</summary>
internal sealed class OptionalLayout(Layout inner) : Layout
{
    public override void Write(object? value, LayoutWriter to)
    {
        to.Byte(value is null ? 0 : 1);
        if (value is not null) inner.Write(value, to);
    }

    public override object? Read(ref LayoutReader from) => from.Byte() == 0 ? null : inner.Read(ref from);
}

/// <summary>A type that is written as another one.</summary>
internal sealed class MappedLayout<T, TStored>(Layout stored, Func<T, TStored> store, Func<TStored, T> restore) : Layout
{
    public override bool HasVariants => stored.HasVariants;

    public override void Write(object? value, LayoutWriter to) => stored.Write(store((T)value!), to);

    public override object? Read(ref LayoutReader from) => restore((TStored)stored.Read(ref from)!);
}
