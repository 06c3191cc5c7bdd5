using System.Reflection;
using Orleans.Storage;
using Quorleans.Providers.Storage.Json.Changes;

namespace Quorleans.Providers.Storage.Json;

/// <summary>The calls that do more for a <see cref="StateJsonSerializer"/> than for other serializers.</summary>
internal static class SerializerExtensions
{
    /// <inheritdoc cref="StateJsonSerializer.ReadAsync"/>
    public static ValueTask<(T? State, RecordTree? Record)> ReadAsync<T>(
        this IGrainStorageSerializer serializer, ReadOnlyMemory<byte> content, CancellationToken cancellationToken) =>
        serializer is StateJsonSerializer own
            ? own.ReadAsync<T>(BinaryData.FromBytes(content), cancellationToken)
            : new((serializer.Deserialize<T>(BinaryData.FromBytes(content)), null));

    /// <summary>Serializes the result of <see cref="ReadAsync"/>, as its grain would directly after the read.</summary>
    public static ReadOnlyMemory<byte> WriteAgain<T>(this IGrainStorageSerializer serializer, T state, RecordTree? record, long mostBytes)
    {
        // As in a grain, the ETag leads to the members that only a newer build knows.
        return serializer is StateJsonSerializer own
            ? own.Serialize(state, mostBytes, own.Attach("etag", record), out _)
            : serializer.Serialize(state);
    }

    /// <summary>A word for each method with <see cref="ConvertStoredAttribute"/> that a read of a state may run.</summary>
    public static string ConversionsOf(this IGrainStorageSerializer serializer, Type state) => serializer is not StateJsonSerializer own
        ? ""
        : string.Join(' ', own.Contracts.Shapes.Within(state).SelectMany(ConvertStoredAttribute.MethodsOf)
            .Select(static method => FormattableString.Invariant(
                $"#{method.DeclaringType!.Name}.{method.Name}={method.GetCustomAttribute<ConvertStoredAttribute>()!.Version}"))
            .Distinct().Order(StringComparer.Ordinal));
}
