using System.Buffers;
using System.Text;

namespace Quorleans.MapReduce;

/// <summary>
/// Writes and reads the pairs of a typed job. The keys 1.5m and 1.50m must have the same bytes, yet the reducer should get a key that was
/// emitted. So with <paramref name="exactKeys"/>, each value begins with its own key, and the first one stands for the group, as in LINQ.
/// An instance serves one task.
/// </summary>
internal sealed class PairEncoding<TKey, TValue>(ICodec<TKey> keys, ICodec<TKey>? exactKeys, ICodec<TValue> values)
{
    private readonly ArrayBufferWriter<byte> _exactKey = new();

    /// <summary>Whether a null key or value arrives as an empty one.</summary>
    public bool LosesNull(TKey key, TValue value) => (key is null && HasNoNull(keys)) || (value is null && HasNoNull(values));

    public void WriteKey(TKey key, ArrayBufferWriter<byte> to)
    {
        to.ResetWrittenCount();
        keys.Write(key, to);
    }

    public void WriteValue(TKey key, TValue value, ArrayBufferWriter<byte> to)
    {
        to.ResetWrittenCount();
        if (exactKeys is not null)
        {
            _exactKey.ResetWrittenCount();
            exactKeys.Write(key, _exactKey);
            PairCodec.WriteFirst(_exactKey.WrittenSpan, to);
        }

        values.Write(value, to);
    }

    /// <summary>Begins to read a group.</summary>
    public TypedValues<TValue> Open(ReadOnlySpan<byte> keyBytes, IUtf8Values bytes, out TKey key)
    {
        bool hasKeys = exactKeys is not null && bytes.MoveNext();
        key = hasKeys ? exactKeys!.Read(PairCodec.ReadFirst(bytes.Current[..PairCodec.EndOfFirst(bytes.Current)])) : keys.Read(keyBytes);
        return new TypedValues<TValue>(bytes, values, hasKeys);
    }

    /// <summary>A key as text for an error. A user's codec may be the cause of that error, so it is not called.</summary>
    public ReadOnlySpan<byte> TextOf(ReadOnlySpan<byte> key) => keys is LayoutCodec<TKey> or IPairCodec { HasOnlyLayouts: true }
        ? Encoding.UTF8.GetBytes(OutputText.InvariantText(keys.Read(key)))
        : key;

    private static bool HasNoNull(object codec) => codec == Codecs.Text || codec == Codecs.Bytes;
}

/// <summary>A reducer or combiner whose keys are not text.</summary>
internal interface IKeyText
{
    /// <summary>The key in UTF-8, for a message.</summary>
    ReadOnlySpan<byte> TextOf(ReadOnlySpan<byte> key);
}
