namespace Quorleans.MapReduce;

/// <summary>The encoding of a job's keys, in which equal keys have equal bytes.</summary>
/// <param name="LosesVariants">Whether the bytes lack something that the reducer should see, such as the offset of a time.</param>
/// <param name="UsesLayouts">Whether a <see cref="Layout"/> writes a part. Releases up to 0.8 cannot run such a job.</param>
internal sealed record KeyForm<T>(ICodec<T> Codec, bool LosesVariants = false, bool UsesLayouts = false)
{
    /// <param name="given">The user's codec, if there is one.</param>
    /// <exception cref="NotSupportedException">Equal keys might get different bytes.</exception>
    public static KeyForm<T> Of(ICodec<T>? given) => (given ?? Codecs.FindPlain<T>()) switch
    {
        null => LayoutCodec<T>.Keys(),
        IBuiltInCodec<T> builtIn => builtIn.ForKeys(),
        { } other => new KeyForm<T>(other),
    };
}

/// <summary>A codec that keeps the differences between equal values, and so needs another form for keys.</summary>
internal interface IBuiltInCodec<T> : ICodec<T>
{
    KeyForm<T> ForKeys();
}
