using System.Buffers;

namespace Quorleans.MapReduce;

/// <summary>The codec of all types that <see cref="Codecs"/> has no property for.</summary>
internal sealed class LayoutCodec<T> : IBuiltInCodec<T>
{
    private readonly Layout _layout;
    private readonly bool _isKey;
    private readonly bool _hasVariants;

    /// <exception cref="NotSupportedException">The type is not supported.</exception>
    public LayoutCodec(bool isKey)
    {
        LayoutBuilder builder = new(typeof(T), isKey);
        _layout = builder.Build(typeof(T));
        _isKey = isKey;
        _hasVariants = builder.HasVariants;
    }

    /// <summary>The form of keys of the type.</summary>
    /// <exception cref="NotSupportedException">Equal keys might get different bytes.</exception>
    public static KeyForm<T> Keys()
    {
        LayoutCodec<T> keys = new(isKey: true);
        if (!TypeFacts.Is(typeof(T), typeof(ValueTuple<,>))) return new KeyForm<T>(keys, keys._hasVariants, UsesLayouts: true);

        // KeyGroupings.FirstOfPair must find the end of the first part.
        Type[] parts = typeof(T).GenericTypeArguments;
        object?[] codecs =
            Array.ConvertAll(parts, static part => Activator.CreateInstance(typeof(LayoutCodec<>).MakeGenericType(part), [true]));
        ICodec<T> pairs = (ICodec<T>)Activator.CreateInstance(typeof(PairCodec<,>).MakeGenericType(parts), codecs)!;
        return new KeyForm<T>(pairs, keys._hasVariants, UsesLayouts: true);
    }

    public KeyForm<T> ForKeys() => Keys();

    public void Write(T value, IBufferWriter<byte> to) => _layout.Write(value, new LayoutWriter(to, _isKey));

    public T Read(ReadOnlySpan<byte> from)
    {
        LayoutReader reader = new(from, _isKey);
        return (T)_layout.Read(ref reader)!;
    }
}
