using System.Buffers;

namespace Quorleans.MapReduce;

/// <summary>
/// Writes the first part so that its end is known, and a shorter part sorts before a longer one. A zero byte in it becomes 0 255, and 0 0 ends it. The second part
/// follows as it is.
/// </summary>
internal static class PairCodec
{
    private const byte EscapedZero = 0xFF;

    /// <summary>The length of the first part of a key, including its end.</summary>
    public static int EndOfFirst(ReadOnlySpan<byte> key)
    {
        for (int at = 0; ;)
        {
            int zero = key[at..].IndexOf((byte)0);
            if (zero < 0 || at + zero + 1 >= key.Length) return key.Length;
            at += zero + 2;
            if (key[at - 1] == 0) return at;
        }
    }

    public static void WriteFirst(ReadOnlySpan<byte> first, IBufferWriter<byte> to)
    {
        while (first.IndexOf((byte)0) is >= 0 and int zero)
        {
            to.Write(first[..(zero + 1)]);
            to.Write((ReadOnlySpan<byte>)[EscapedZero]);
            first = first[(zero + 1)..];
        }

        to.Write(first);
        to.Write((ReadOnlySpan<byte>)[0, 0]);
    }

    public static byte[] ReadFirst(ReadOnlySpan<byte> written)
    {
        byte[] first = new byte[written.Length];
        int length = 0;
        for (int at = 0; at < written.Length - 2; at++)
        {
            first[length++] = written[at];
            if (written[at] == 0) at++;
        }

        return first[..length];
    }
}

/// <summary>A <see cref="PairCodec{TFirst,TSecond}"/> of any types.</summary>
internal interface IPairCodec
{
    /// <summary>Whether both parts have a <see cref="LayoutCodec{T}"/>.</summary>
    bool HasOnlyLayouts { get; }
}

/// <inheritdoc cref="PairCodec"/>
internal sealed class PairCodec<TFirst, TSecond>(ICodec<TFirst> first, ICodec<TSecond> second)
    : IBuiltInCodec<(TFirst First, TSecond Second)>, IPairCodec
{
    public bool HasOnlyLayouts => first is LayoutCodec<TFirst> && second is LayoutCodec<TSecond>;

    public KeyForm<(TFirst First, TSecond Second)> ForKeys()
    {
        KeyForm<TFirst> left = KeyForm<TFirst>.Of(first);
        KeyForm<TSecond> right = KeyForm<TSecond>.Of(second);
        PairCodec<TFirst, TSecond> keys = new(left.Codec, right.Codec);
        return new(keys, left.LosesVariants || right.LosesVariants, left.UsesLayouts || right.UsesLayouts);
    }

    public void Write((TFirst First, TSecond Second) value, IBufferWriter<byte> to)
    {
        ArrayBufferWriter<byte> bytes = new(64);
        first.Write(value.First, bytes);
        PairCodec.WriteFirst(bytes.WrittenSpan, to);
        second.Write(value.Second, to);
    }

    public (TFirst First, TSecond Second) Read(ReadOnlySpan<byte> from)
    {
        int end = PairCodec.EndOfFirst(from);
        return (first.Read(PairCodec.ReadFirst(from[..end])), second.Read(from[end..]));
    }
}
