using System.Collections;
using System.Globalization;
using Newtonsoft.Json;
using Newtonsoft.Json.Serialization;

namespace Quorleans.Providers.Storage.Json;

/// <summary>Whether Orleans' serializer reads a member.</summary>
internal enum Visibility
{
    /// <summary>It reads the member.</summary>
    Read,

    /// <summary>It cannot set the member. It reads the members or items of the value only if the initial value can take them.</summary>
    ReadOnly,

    /// <summary>It skips the member.</summary>
    Hidden,
}

/// <summary>Writes the value of a member or an item, with the type of a number or text if the declared type does not tell it.</summary>
/// <param name="declared">The declared type.</param>
/// <param name="visibility">Whether Orleans' serializer reads the value. Otherwise it does not know the value's id.</param>
/// <param name="inner">The member's own converter, or null.</param>
internal sealed class ValueWriter(Type declared, Visibility visibility, JsonConverter? inner = null) : WritingConverter
{
    /// <summary>Whether Orleans' serializer reads the value.</summary>
    public Visibility Visibility => visibility;

    /// <summary>Whether a member of a type can hold numbers of several types.</summary>
    public static bool IsUntyped(Type type) => type == typeof(object) || type == typeof(ValueType) || type == typeof(Enum)
        || (type.IsInterface && StateModel.IsFramework(type) && !type.IsAssignableTo(typeof(IEnumerable)));

    /// <summary>Writes a value of a declared type.</summary>
    public static void Write(JsonWriter writer, object? value, Type declared, JsonSerializer serializer)
    {
        if (JsonValues.IsValue(value) && IsUntyped(declared))
        {
            JsonValues.WriteWithType(writer, value!, (WrittenTypes)serializer.SerializationBinder);
            return;
        }

        if (value is null || !IsUntyped(declared) || IsEvident(value)
            || serializer.ContractResolver.ResolveContract(value.GetType()) is not JsonPrimitiveContract)
        {
            serializer.Serialize(writer, value, declared);
            return;
        }

        // Json.NET has this form for byte arrays, and reads it for all primitive types.
        writer.WriteStartObject();
        writer.WritePropertyName("$type");
        writer.WriteValue(((WrittenTypes)serializer.SerializationBinder).Format(value.GetType()));
        writer.WritePropertyName("$value");
        if (WideEnumWriter.IsFor(value.GetType())) value = WideEnumWriter.JsonOf(value);
        writer.WriteValue(value is decimal or float or double ? Convert.ToString(value, CultureInfo.InvariantCulture) : value);
        writer.WriteEndObject();
    }

    /// <inheritdoc/>
    public override void WriteJson(JsonWriter writer, object? value, JsonSerializer serializer)
    {
        WrittenReferences references = (WrittenReferences)serializer.ReferenceResolver!;
        using (visibility == Visibility.Hidden ? references.Hide() : default(WrittenReferences.HiddenScope))
        {
            if (inner is { CanWrite: true }) inner.WriteJson(writer, value, serializer);
            else Write(writer, value, declared, serializer);
        }

        if (visibility == Visibility.ReadOnly) references.RepeatNextTime(value!);
    }

    /// <summary>Whether the JSON alone is read as the value's type. A text in the form of a date is read as a DateTime.</summary>
    public static bool IsEvident(object value) => value switch
    {
        string text => !(text is [>= '0' and <= '9', _, _, _, _, _, _, _, _, _, 'T', ..] or ['/', 'D', 'a', 't', 'e', '(', ..]),
        double number => double.IsFinite(number),
        _ => value is bool or long or DateTime or byte[],
    };
}
