using System.Collections;
using System.Globalization;
using Newtonsoft.Json;

namespace Quorleans.Providers.Storage.Json;

/// <summary>A converter that a contract names, and that only reads.</summary>
internal abstract class ReadingConverter : JsonConverter
{
    /// <inheritdoc/>
    public override bool CanWrite => false;

    /// <inheritdoc/>
    public override bool CanConvert(Type objectType) => true;

    /// <inheritdoc/>
    public override void WriteJson(JsonWriter writer, object? value, JsonSerializer serializer) => throw new NotSupportedException();
}

/// <summary>A converter that a contract names, and that only writes.</summary>
internal abstract class WritingConverter : JsonConverter
{
    /// <inheritdoc/>
    public override bool CanRead => false;

    /// <inheritdoc/>
    public override bool CanConvert(Type objectType) => true;

    /// <inheritdoc/>
    public override object ReadJson(JsonReader reader, Type objectType, object? existingValue, JsonSerializer serializer) =>
        throw new NotSupportedException();
}

/// <summary>One of Orleans' converters. It accepts null here, and leaves a grain's key alone that looks like a date.</summary>
internal sealed class OrleansConverter(JsonConverter inner) : JsonConverter
{
    /// <inheritdoc/>
    /// <remarks>The base type covers <c>IPAddress.Loopback</c>, which has a class of its own.</remarks>
    public override bool CanConvert(Type objectType) =>
        inner.CanConvert(objectType) || (objectType.BaseType is { } parent && inner.CanConvert(parent));

    /// <inheritdoc/>
    public override void WriteJson(JsonWriter writer, object? value, JsonSerializer serializer) =>
        inner.WriteJson(writer, value, serializer);

    /// <inheritdoc/>
    public override object? ReadJson(JsonReader reader, Type objectType, object? existingValue, JsonSerializer serializer)
    {
        if (reader.TokenType == JsonToken.Null && !objectType.IsValueType) return null;
        DateParseHandling dates = reader.DateParseHandling;
        reader.DateParseHandling = DateParseHandling.None;
        object? value = inner.ReadJson(reader, objectType, existingValue, serializer);
        reader.DateParseHandling = dates;
        return value;
    }
}

/// <summary>Reads null for a struct, or before a converter that may not expect it.</summary>
/// <param name="inner">The member's own converter, or null.</param>
internal sealed class NullReader(JsonConverter? inner) : ReadingConverter
{
    /// <inheritdoc/>
    public override object? ReadJson(JsonReader reader, Type objectType, object? existingValue, JsonSerializer serializer) =>
        reader.TokenType == JsonToken.Null ? null
        : inner is { CanRead: true } ? inner.ReadJson(reader, objectType, existingValue, serializer)
        : serializer.Deserialize(reader, objectType);
}

/// <summary>Takes precedence over the converter of a member's type, and lets Json.NET read the member itself.</summary>
internal sealed class NoConverter : WritingConverter
{
    /// <inheritdoc/>
    public override void WriteJson(JsonWriter writer, object? value, JsonSerializer serializer) => throw new NotSupportedException();
}

/// <summary>Writes a decimal with its own digits. Json.NET writes 5 as 5.0, which is read with another scale.</summary>
internal sealed class DecimalWriter : WritingConverter
{
    /// <inheritdoc/>
    public override void WriteJson(JsonWriter writer, object? value, JsonSerializer serializer)
    {
        if (writer is JsonTextWriter) writer.WriteRawValue(((decimal)value!).ToString(CultureInfo.InvariantCulture));
        else writer.WriteValue(value);
    }
}

/// <summary>Writes an enum of <see cref="ulong"/>. Json.NET reads one beyond <see cref="long.MaxValue"/> only from a string.</summary>
internal sealed class WideEnumWriter : WritingConverter
{
    /// <summary>Whether a type is such an enum.</summary>
    public static bool IsFor(Type type) => type.IsEnum && Type.GetTypeCode(type) == TypeCode.UInt64;

    /// <summary>The number or the string to write.</summary>
    public static object JsonOf(object value)
    {
        ulong number = Convert.ToUInt64(value, CultureInfo.InvariantCulture);
        return number > long.MaxValue ? number.ToString(CultureInfo.InvariantCulture) : number;
    }

    /// <inheritdoc/>
    public override void WriteJson(JsonWriter writer, object? value, JsonSerializer serializer) => writer.WriteValue(JsonOf(value!));
}

/// <summary>Writes a dictionary whose names are the JSON of its keys.</summary>
internal sealed class ComplexKeyWriter(CollectionShape shape) : WritingConverter
{
    /// <inheritdoc/>
    public override void WriteJson(JsonWriter writer, object? value, JsonSerializer serializer)
    {
        WrittenReferences references = (WrittenReferences)serializer.ReferenceResolver!;
        writer.WriteStartObject();
        if (shape.IsFilledLater)
        {
            writer.WritePropertyName("$id");
            writer.WriteValue(references.GetReference(serializer, value!));
        }

        writer.WritePropertyName("$type");
        writer.WriteValue(((WrittenTypes)serializer.SerializationBinder).Format(value!.GetType()));
        foreach (DictionaryEntry entry in shape.Entries(value))
        {
            using StringWriter name = new(CultureInfo.InvariantCulture);
            using (StateJsonWriter key = new(name))
            using (references.Hide()) serializer.Serialize(key, entry.Key);
            writer.WritePropertyName(name.ToString());
            ValueWriter.Write(writer, entry.Value, shape.ItemType, serializer);
        }

        writer.WriteEndObject();
    }
}
