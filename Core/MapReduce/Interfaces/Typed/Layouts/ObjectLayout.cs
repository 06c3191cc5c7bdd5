using System.Reflection;
using System.Runtime.CompilerServices;

namespace Quorleans.MapReduce;

/// <summary>All fields of a tuple, record, class or struct, also the private ones. Reading runs no constructor.</summary>
internal sealed class ObjectLayout(Type type) : Layout
{
    public const int MaxDepth = 200;
    private readonly List<Part> _parts = [];

    /// <summary>Adds a field. That follows the construction, because a type may contain itself.</summary>
    public void Add(FieldInfo field, Layout layout) => _parts.Add(new Part(field, layout));

    public override void Write(object? value, LayoutWriter to)
    {
        if (value!.GetType() != type)
        {
            throw new NotSupportedException($"a {TypeFacts.Name(value.GetType())} was emitted as a {TypeFacts.Name(type)}, and would lose "
                + "its type; declare the derived type, or give the job a codec");
        }

        if (to.Depth == MaxDepth)
            throw new NotSupportedException($"a {TypeFacts.Name(type)} contains itself, or is nested more than {MaxDepth} deep");
        LayoutWriter inner = to with { Depth = to.Depth + 1 };
        foreach (Part part in _parts) part.Layout.Write(part.Field.GetValue(value), inner);
    }

    public override object Read(ref LayoutReader from)
    {
        object value = RuntimeHelpers.GetUninitializedObject(type);
        foreach (Part part in _parts) part.Field.SetValue(value, part.Layout.Read(ref from));
        return value;
    }

    private sealed record Part(FieldInfo Field, Layout Layout);
}
