using Orleans.Serialization.Configuration;

[assembly: TypeManifestProvider(typeof(Quorleans.Providers.ResultSurrogates))]

namespace Quorleans.Providers;

/// <summary>Lets grains return a <see cref="StoredState{T}"/> or a <see cref="GrainPage{T}"/>.</summary>
/// <remarks>
/// An application may have surrogates of its own for them, which Orleans would ignore for a type with a generated serializer.
/// </remarks>
internal sealed class ResultSurrogates : TypeManifestProviderBase
{
    /// <inheritdoc/>
    protected override void ConfigureInner(TypeManifestOptions options)
    {
        // Orleans uses the last converter of a type, and loads assemblies in any order. So these move to the front.
        Type[] others = [.. options.Converters];
        options.Converters.Clear();
        options.Converters.UnionWith([typeof(StateConverter<>), typeof(PageConverter<>), .. others]);
    }

    private sealed class StateConverter<T> : IConverter<StoredState<T>, SentState<T>>
    {
        public StoredState<T> ConvertFromSurrogate(in SentState<T> surrogate) => new(surrogate.GrainId, surrogate.State, surrogate.ETag);

        public SentState<T> ConvertToSurrogate(in StoredState<T> value) => new(value.GrainId, value.State, value.ETag);
    }

    private sealed class PageConverter<T> : IConverter<GrainPage<T>, SentPage<T>>
    {
        public GrainPage<T> ConvertFromSurrogate(in SentPage<T> surrogate) =>
            new(surrogate.Items, surrogate.Continuation) { IsPartial = surrogate.IsPartial };

        public SentPage<T> ConvertToSurrogate(in GrainPage<T> value) =>
            new(value.Items, value.Continuation) { IsPartial = value.IsPartial };
    }
}

/// <summary>A <see cref="StoredState{T}"/> in a message. Its bytes are those of a serializer that is generated for that record.</summary>
[GenerateSerializer, Alias("quorleans.SentState`1")]
internal readonly record struct SentState<T>(GrainId GrainId, T State, string ETag);

/// <summary>A <see cref="GrainPage{T}"/> in a message. Its bytes are those of a serializer that is generated for that record.</summary>
[GenerateSerializer, Alias("quorleans.SentPage`1")]
internal readonly record struct SentPage<T>(IReadOnlyList<T> Items, string? Continuation)
{
    [Id(0)]
    public bool IsPartial { get; init; }
}
