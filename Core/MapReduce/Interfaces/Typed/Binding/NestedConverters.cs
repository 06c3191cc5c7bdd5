using System.Collections;
using System.Runtime.InteropServices;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace Quorleans.MapReduce;

/// <summary>Reads the objects and single values inside a field as those of the record itself are read.</summary>
internal sealed class NestedConverters : JsonConverterFactory
{
    public override bool CanConvert(Type type)
    {
        if (Nullable.GetUnderlyingType(type) is not null || type.IsDefined(typeof(JsonConverterAttribute), inherit: false)) return false;
        if (type == typeof(byte[]) || FieldParsers.For(type) is not null) return true;
        return !typeof(IEnumerable).IsAssignableFrom(type) && !JsonFields.TakesAnyString(type) && !JsonFields.IsPolymorphic(type);
    }

    public override JsonConverter CreateConverter(Type type, JsonSerializerOptions options)
    {
        if (type == typeof(byte[])) return new BytesReader();
        Type converter = FieldParsers.For(type) is null ? typeof(ObjectReader<>) : typeof(ScalarReader<>);
        return (JsonConverter)Activator.CreateInstance(converter.MakeGenericType(type))!;
    }

    private abstract class Reader<T> : JsonConverter<T>
    {
        public override void Write(Utf8JsonWriter writer, T value, JsonSerializerOptions options) => throw new NotSupportedException();
    }

    // The serializer takes only Base64 for this type. A list of numbers must work, too, as it does for every other array.
    private sealed class BytesReader : Reader<byte[]>
    {
        public override byte[] Read(ref Utf8JsonReader reader, Type type, JsonSerializerOptions options)
        {
            if (reader.TokenType != JsonTokenType.StartArray) return reader.GetBytesFromBase64();
            return [.. JsonSerializer.Deserialize<List<byte>>(ref reader, options)!];
        }
    }

    private sealed class ObjectReader<T> : Reader<T>
    {
        private readonly Lazy<RecordShape> _shape = new(static () => new RecordShape(typeof(T), isNested: true));
        private ColumnMap? _lastColumns;

        public override T Read(ref Utf8JsonReader reader, Type type, JsonSerializerOptions options)
        {
            if (reader.TokenType != JsonTokenType.StartObject) throw new JsonException();
            using JsonDocument json = JsonDocument.ParseValue(ref reader);
            Row row = new();
            ((IFieldFormat)RecordFormats.Json).Split(JsonMarshal.GetRawUtf8Value(json.RootElement), null, row);
            ColumnMap columns = _shape.Value.ColumnsOf(row, _lastColumns);
            _lastColumns = columns;
            return (T)_shape.Value.Read(row, columns, JsonFields.Context!);
        }
    }

    private sealed class ScalarReader<T> : Reader<T>
    {
        private readonly FieldParser _parse = FieldParsers.For(typeof(T))!;

        public override T Read(ref Utf8JsonReader reader, Type type, JsonSerializerOptions options)
        {
            if (reader.TokenType is JsonTokenType.Null or JsonTokenType.StartObject or JsonTokenType.StartArray) throw new JsonException();
            ReadOnlySpan<byte> text = reader.ValueIsEscaped ? Encoding.UTF8.GetBytes(reader.GetString()!) : reader.ValueSpan;
            return FieldParsers.IsEmpty(text, typeof(T)) ? throw new JsonException() : (T)_parse(text, JsonFields.Context!)!;
        }

        public override T ReadAsPropertyName(ref Utf8JsonReader reader, Type type, JsonSerializerOptions options) =>
            Read(ref reader, type, options);
    }
}
