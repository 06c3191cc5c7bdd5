using System.Collections;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace Quorleans.MapReduce;

/// <summary>
/// Reads nested JSON. System.Text.Json creates the collections and runs users' converters. It hands objects and single values to
/// <see cref="NestedConverters"/>, so that they follow the same rule at every depth.
/// </summary>
internal static class JsonFields
{
    /// <summary>The task that is reading on this thread. Converters are shared by all tasks, and have no parameter for it.</summary>
    [field: ThreadStatic]
    public static ITaskContext? Context { get; private set; }

    /// <summary>.NET's defaults, also in an application that has turned off serialization by reflection.</summary>
    public static JsonSerializerOptions Plain => field ??= new() { TypeInfoResolver = new DefaultJsonTypeInfoResolver() };

    public static JsonSerializerOptions Options => field ??= new JsonSerializerOptions(Plain)
    {
        PropertyNameCaseInsensitive = true,
        RespectNullableAnnotations = true,
        RespectRequiredConstructorParameters = true,
        AllowOutOfOrderMetadataProperties = true,
        Converters = { new NestedConverters() },
    };

    /// <summary>Whether a type has no fixed members: a collection, untyped JSON, or the abstract base of declared types.</summary>
    public static bool IsDocument(Type type)
    {
        if (type.IsArray) return true;
        if (!TypeFacts.IsOfFramework(type)) return type.IsAbstract && type.IsDefined(typeof(JsonDerivedTypeAttribute), inherit: false);
        return typeof(IEnumerable).IsAssignableFrom(type) || TakesAnyString(type);
    }

    /// <summary>Whether a type is in a hierarchy with [JsonDerivedType]. The serializer allows no converter for such a type.</summary>
    public static bool IsPolymorphic(Type type) => TypeFacts.WithBases(type).Concat(type.GetInterfaces())
        .Any(static part => part.IsDefined(typeof(JsonDerivedTypeAttribute), inherit: false));

    /// <summary>Whether an empty JSON string is a value of a type.</summary>
    public static bool TakesAnyString(Type type) =>
        type == typeof(object) || type == typeof(byte[]) || type.Assembly == typeof(JsonElement).Assembly;

    /// <summary>The options for a member that has a converter.</summary>
    public static JsonSerializerOptions With(JsonConverterAttribute attribute, Type type)
    {
        object? converter = attribute.ConverterType is { } named ? Activator.CreateInstance(named) : attribute.CreateConverter(type);
        JsonSerializerOptions options = new(Options);
        options.Converters.Insert(0, (JsonConverter)converter!);
        return options;
    }

    /// <summary>Reads a field of a row. A table's field may hold a JSON list or object; any other text in it is a string.</summary>
    public static object? ReadField(ReadOnlySpan<byte> text, FieldKind kind, Type type, JsonSerializerOptions options, ITaskContext context)
    {
        bool isEmbedded = kind == FieldKind.Text && text.TrimStart((byte)' ') is [(byte)'[' or (byte)'{', ..];
        if (kind == FieldKind.Json || isEmbedded) return Read(text, type, options, context);
        return Read(JsonSerializer.SerializeToUtf8Bytes(Encoding.UTF8.GetString(text), Plain), type, options, context);
    }

    public static object? Read(ReadOnlySpan<byte> json, Type type, JsonSerializerOptions options, ITaskContext context)
    {
        ITaskContext? outer = Context;
        Context = context;
        try
        {
            return JsonSerializer.Deserialize(json, type, options);
        }
        catch (JsonException e)
        {
            // The serializer's line number would contradict that of the file.
            throw new FormatException(e.Message.Split(" | LineNumber:")[0]);
        }
        finally
        {
            Context = outer;
        }
    }
}
