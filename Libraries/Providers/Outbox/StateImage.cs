using System.Collections;
using System.Reflection;
using System.Runtime.CompilerServices;
using Microsoft.Extensions.Logging;
using Orleans.Streams;

namespace Quorleans.Providers.Outbox;

/// <summary>A state at one moment. Null stands for a state that the serializer refuses, and equals nothing.</summary>
/// <remarks>
/// Two serializations of an unchanged state can differ, as with a property that depends on the time. So an image also has the values of
/// all fields. Reading them runs no code of the application.
/// </remarks>
internal sealed class StateImage
{
    // A field may lead to a service of the application, and from there to the whole process.
    private const int LeastRoom = 1 << 14;
    private static readonly ConditionalWeakTable<Type, Layout> Layouts = [];

    // Null if there are too many.
    private List<object?>? _fields;

    /// <param name="state">The state, after its serialization.</param>
    /// <param name="content">Its serialized form; null if the image is only compared.</param>
    public StateImage(object? state, ReadOnlyMemory<byte>? content)
    {
        Content = content;
        Follow(state);
    }

    private enum Form
    {
        Value,
        Service,
        Items,
        Fields,
    }

    public ReadOnlyMemory<byte>? Content { get; }

    public static bool AreEqual(StateImage? one, StateImage? other) => one is not null && other is not null
        && ((one.Content is { } a && other.Content is { } b && a.Span.SequenceEqual(b.Span)) || AreEqual(one._fields, other._fields));

    /// <summary>Whether no field of a state differs, stored or not.</summary>
    public bool Shows(object? state) => _fields is not null && AreEqual(_fields, Read(state, _fields.Count, expected: _fields.Count));

    /// <summary>Reads the fields again, because the callbacks of a serialization may have changed them.</summary>
    public void Follow(object? state) => _fields = Read(state, LeastRoom + (4L * (Content?.Length ?? LeastRoom)));

    private static bool AreEqual(List<object?>? one, List<object?>? other)
    {
        if (one is null || one.Count != other?.Count) return false;
        for (int i = 0; i < one.Count; i++)
        {
            if (ReferenceEquals(one[i], other[i])) continue;
            bool isEqual = (one[i], other[i]) switch
            {
                (byte[] a, byte[] b) => a.AsSpan().SequenceEqual(b),
                (ValueType a, var b) => RuntimeHelpers.Equals(a, b),
                var (a, b) => Equals(a, b),
            };
            if (!isEqual) return false;
        }

        return true;
    }

    private static List<object?>? Read(object? state, long room, int expected = 0)
    {
        List<object?> values = new(expected);
        Dictionary<object, int> seen = new(ReferenceEqualityComparer.Instance);
        Stack<object?> open = new([state]);
        Layout? last = null;
        try
        {
            while (values.Count + open.Count <= room && open.TryPop(out object? value))
            {
                Layout? layout = value is null or string or int or long ? null
                    : last = last?.Type == value.GetType() ? last : Layouts.GetValue(value.GetType(), LayoutOf);
                if (layout is null or { Form: Form.Value }) values.Add(value);
                else if (layout.Form == Form.Service) values.Add(null);
                else if (value is not (ValueType or Array { Length: 0 }) && !seen.TryAdd(value!, seen.Count)) values.Add(^seen[value!]);
                else if (value is byte[] bytes) values.Add(bytes.Clone());
                else
                {
                    if (layout.Form == Form.Items) foreach (object? item in (IEnumerable)value!) open.Push(item);
                    foreach (FieldInfo field in layout.Fields) open.Push(field.GetValue(value));
                    values.AddRange(layout, open.Count);
                    foreach (FieldInfo field in layout.Values) values.Add(field.GetValue(value));
                }
            }
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // Another thread has changed a collection.
            return null;
        }

        return open.Count == 0 ? values : null;
    }

    private static bool IsScalar(Type type) => type.IsPrimitive || type.IsEnum
        || type == typeof(string) || type == typeof(decimal) || type == typeof(DateTime) || type == typeof(Guid);

    private static Layout LayoutOf(Type type)
    {
        if (IsScalar(type) || type.IsDefined(typeof(InlineArrayAttribute))) return new(type, Form.Value);
        if (Is(typeof(MemberInfo), typeof(GrainReference), typeof(IAsyncStream))) return new(type, Form.Value);
        if (IsIn("System.Threading") || Is(typeof(Delegate), typeof(Pointer), typeof(ILogger), typeof(IServiceProvider),
            typeof(IGrainBase), typeof(IGrainContext), typeof(IGrainFactory), typeof(TimeProvider)))
        {
            return new(type, Form.Service);
        }

        // The fields of a collection also change when it is only read.
        if (type.IsArray || (type.IsClass && IsIn("System.Collections") && Is(typeof(IEnumerable)))) return new(type, Form.Items);
        const BindingFlags Own = BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.DeclaredOnly;
        return new(type, Form.Fields, [.. Storage.Json.MemberReflection.Hierarchy(type).SelectMany(static level => level.GetFields(Own))]);

        bool Is(params Type[] kinds) => Array.Exists(kinds, type.IsAssignableTo);

        bool IsIn(string name) => type.Namespace?.StartsWith(name, StringComparison.Ordinal) == true;
    }

    private sealed class Layout(Type type, Form form, params FieldInfo[] fields)
    {
        public Type Type => type;

        public Form Form => form;

        /// <summary>The fields whose declarations show that they lead to no further object.</summary>
        public FieldInfo[] Values { get; } = Array.FindAll(fields, static one => IsScalar(one.FieldType));

        public FieldInfo[] Fields { get; } = Array.FindAll(fields, static one => !IsScalar(one.FieldType));
    }
}
