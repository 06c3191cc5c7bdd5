using System.Net;
using System.Numerics;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.Json;

namespace Quorleans.MapReduce;

/// <summary>Finds the layout of a type. It refuses a value that would not arrive whole, and a key whose equality it cannot know.</summary>
internal sealed class LayoutBuilder(Type root, bool isKey)
{
    private const int MaxTypes = 500;
    private readonly Dictionary<Type, ObjectLayout> _objects = [];

    /// <summary>Whether any layout so far <see cref="Layout.HasVariants"/>.</summary>
    public bool HasVariants { get; private set; }

    /// <exception cref="NotSupportedException">The type, or a type in it, is refused.</exception>
    public Layout Build(Type type)
    {
        if (Nullable.GetUnderlyingType(type) is { } inner) return new OptionalLayout(Build(inner));
        Layout layout = ScalarLayouts.Find(type) ?? BuildComposite(type);
        HasVariants |= layout.HasVariants;
        return type.IsValueType ? layout : new OptionalLayout(layout);
    }

    private Layout BuildComposite(Type type)
    {
        if (isKey && !IsEqualByFields(type))
            throw Refusal(type, "is not compared by its fields, so equal keys might not meet; use a string, a tuple or a plain record");
        if (type == typeof(byte[])) return new BytesLayout();
        if (HasOnlyData(type)) return BuildObject(type);
        return FindTextual(type) ?? CollectionLayouts.Find(type, Build)
            ?? throw Refusal(type, "cannot be copied to the reducer; use a concrete record, an array, a List or a Dictionary");
    }

    private ObjectLayout BuildObject(Type type)
    {
        if (_objects.TryGetValue(type, out ObjectLayout? known)) return known;
        if (_objects.Count == MaxTypes) throw Refusal(root, $"contains more than {MaxTypes} types; use a smaller one");
        ObjectLayout layout = new(type);
        _objects.Add(type, layout);
        foreach (Type part in TypeFacts.WithBases(type))
        {
            foreach (FieldInfo field in TypeFacts.InOrder(part.GetFields(TypeFacts.Own))) layout.Add(field, Build(field.FieldType));
        }

        return layout;
    }

    private static Layout? FindTextual(Type type)
    {
        Layout text = ScalarLayouts.Find(typeof(string))!;
        if (type == typeof(IPAddress))
            return new MappedLayout<IPAddress, string>(text, static address => address.ToString(), IPAddress.Parse);
        if (type == typeof(BigInteger))
            return new MappedLayout<BigInteger, byte[]>(new BytesLayout(), static n => n.ToByteArray(), static n => new(n));
        if (type != typeof(Uri) && type != typeof(Version) && type != typeof(JsonElement)) return null;
        return new MappedLayout<object, string>(
            text,
            value => JsonSerializer.Serialize(value, type, JsonFields.Plain),
            json => JsonSerializer.Deserialize(json, type, JsonFields.Plain)!);
    }

    // The fields of .NET's own classes hold handles and hash codes of one process. A fixed buffer declares only its first item.
    private static bool HasOnlyData(Type type)
    {
        if (type.IsAbstract || type.HasElementType || type.IsFunctionPointer) return false;
        if (TypeFacts.IsOfFramework(type)) return TypeFacts.IsTuple(type);
        bool isBuffer = type.IsDefined(typeof(InlineArrayAttribute)) || type.IsDefined(typeof(UnsafeValueTypeAttribute));
        return !isBuffer && !TypeFacts.WithBases(type).Exists(TypeFacts.IsOfFramework);
    }

    private static bool IsEqualByFields(Type type)
    {
        if (TypeFacts.IsTuple(type)) return true;
        if (!HasOnlyData(type)) return false;
        MemberInfo[] methods = [.. TypeFacts.WithBases(type).SelectMany(static part => part.GetMember(nameof(Equals), TypeFacts.Own))];
        if (methods.Length > 0) return Array.TrueForAll(methods, TypeFacts.IsGenerated);
        return type.IsValueType && !typeof(IEquatable<>).MakeGenericType(type).IsAssignableFrom(type);
    }

    private NotSupportedException Refusal(Type type, string reason)
    {
        string subject = type == root ? "it" : $"its {TypeFacts.Name(type)}";
        string codec = isKey ? "KeyCodec" : "ValueCodec";
        return new NotSupportedException($"there is no codec for {TypeFacts.Name(root)}: {subject} {reason}, or give the job a {codec}");
    }
}
