using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace Quorleans.MapReduce;

/// <summary>Writes each object with the members of its own class. By default, the serializer writes those of the declared type.</summary>
internal sealed class OutputContracts : IJsonTypeInfoResolver
{
    private readonly DefaultJsonTypeInfoResolver _defaults = new();

    private interface IContractSource
    {
        JsonTypeInfo CreateContract();
    }

    public JsonTypeInfo GetTypeInfo(Type type, JsonSerializerOptions options)
    {
        JsonTypeInfo contract = _defaults.GetTypeInfo(type, options);
        bool isPlainObject = contract.Kind == JsonTypeInfoKind.Object && Nullable.GetUnderlyingType(type) is null;
        if (!isPlainObject || JsonFields.IsPolymorphic(type)) return contract;
        if (contract.Properties.Count == 0 && !IsEmptyRecord(type)) contract.OnSerializing = Refuse;
        if (type.IsSealed) return contract;
        return ((IContractSource)Activator.CreateInstance(typeof(ByOwnClass<>).MakeGenericType(type), contract)!).CreateContract();
    }

    private static bool IsEmptyRecord(Type type) =>
        TypeFacts.IsGenerated(type.GetMethod(nameof(ToString), Type.EmptyTypes)) && type.GetFields(TypeFacts.Own).Length == 0;

    private static void Refuse(object value) => throw new NotSupportedException(
        $"a {TypeFacts.Name(value.GetType())} cannot be written: give it public properties, or write a string instead");

    private sealed class ByOwnClass<T>(JsonTypeInfo<T> declared) : JsonConverter<T>, IContractSource
        where T : class
    {
        public JsonTypeInfo CreateContract() => JsonMetadataServices.CreateValueInfo<T>(declared.Options, this);

        public override T Read(ref Utf8JsonReader reader, Type type, JsonSerializerOptions options) => throw new NotSupportedException();

        public override void Write(Utf8JsonWriter writer, T value, JsonSerializerOptions options)
        {
            if (value.GetType() == typeof(T)) JsonSerializer.Serialize(writer, value, declared);
            else JsonSerializer.Serialize(writer, value, value.GetType(), options);
        }
    }
}
