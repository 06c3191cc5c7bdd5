using System.Buffers;
using System.Net;
using System.Numerics;
using System.Runtime.CompilerServices;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace Quorleans.MapReduce;

/// <summary>Writes a value without a text of its own as one line of JSON.</summary>
internal static class OutputJson
{
    private static readonly JsonSerializerOptions Options = new()
    {
        IncludeFields = true,
        Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
        NumberHandling = JsonNumberHandling.AllowNamedFloatingPointLiterals,
        TypeInfoResolver = new OutputContracts(),
        Converters = { new JsonStringEnumConverter(), new OtherValues(), new TimeWriter() },
    };

    /// <exception cref="NotSupportedException">The value has nothing to write.</exception>
    public static void Write(object value, ArrayBufferWriter<byte> to) =>
        to.Write(JsonSerializer.SerializeToUtf8Bytes(value, value.GetType(), Options));

    // The serializer would write a local time with the worker's offset.
    private sealed class TimeWriter : JsonConverter<DateTime>
    {
        public override DateTime Read(ref Utf8JsonReader reader, Type type, JsonSerializerOptions options) =>
            throw new NotSupportedException();

        public override void Write(Utf8JsonWriter writer, DateTime value, JsonSerializerOptions options) =>
            writer.WriteStringValue(NeverLocal(value));

        public override void WriteAsPropertyName(Utf8JsonWriter writer, DateTime value, JsonSerializerOptions options) =>
            JsonMetadataServices.DateTimeConverter.WriteAsPropertyName(writer, NeverLocal(value), options);

        private static DateTime NeverLocal(DateTime time) => time.Kind == DateTimeKind.Local ? time.ToUniversalTime() : time;
    }

    // The serializer would write the properties of these types, such as Item1 and IsEven.
    private sealed class OtherValues : JsonConverterFactory
    {
        public override bool CanConvert(Type type) =>
            typeof(ITuple).IsAssignableFrom(type) || type == typeof(BigInteger) || typeof(IPAddress).IsAssignableFrom(type);

        public override JsonConverter CreateConverter(Type type, JsonSerializerOptions options) =>
            (JsonConverter)Activator.CreateInstance(typeof(Writer<>).MakeGenericType(type))!;
    }

    private sealed class Writer<T> : JsonConverter<T>
    {
        public override T Read(ref Utf8JsonReader reader, Type type, JsonSerializerOptions options) => throw new NotSupportedException();

        public override void Write(Utf8JsonWriter writer, T value, JsonSerializerOptions options)
        {
            if (value is ITuple tuple) JsonSerializer.Serialize(writer, Enumerable.Range(0, tuple.Length).Select(i => tuple[i]), options);
            else if (value is BigInteger) writer.WriteRawValue(OutputText.InvariantText(value));
            else writer.WriteStringValue(OutputText.InvariantText(value));
        }

        public override void WriteAsPropertyName(Utf8JsonWriter writer, T value, JsonSerializerOptions options) =>
            writer.WritePropertyName(OutputText.InvariantText(value));
    }
}
