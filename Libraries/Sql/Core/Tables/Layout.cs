using System.Text;
using System.Text.Json;
using Quorleans.Providers.Shapes;

namespace Quorleans.Sql;

/// <summary>The objects of one stored class in one column: which field each of their members goes to.</summary>
internal sealed class Layout
{
    private const int MostOfAColumn = 500, MostSlots = 2_000;
    private readonly Column _column;
    private readonly byte[] _stored;
    private readonly Declared _declared, _class;
    private readonly List<Slot> _slots = [];
    private readonly Dictionary<Column, Declared> _hints = [];
    private int _next;

    private Layout(Column column, ReadOnlySpan<byte> stored, Declared declared, ShapeCatalog catalog)
    {
        (_column, _stored, _declared) = (column, stored.ToArray(), declared);
        _class = stored.IsEmpty ? declared : new Declared(Declared.ShapeOf(Unescape(stored[1..^1])), catalog);
        string name = _class.Class?.Name ?? _class.Type.Name;
        Name = JsonEncodedText.Encode(name);
        IsMap = declared.Form == Form.Map || (name.Split('`')[0].Split('.') is ["System", .., var last]
            && (last.Contains("Dictionary", StringComparison.Ordinal) || last is "SortedList" or "Hashtable" or "ExpandoObject"));
        if (IsMap || !column.Accepts(Form.Struct)) return;
        bool isDerived = declared != Declared.Unknown && name != (declared.Class?.Name ?? declared.Type.Name);
        if (isDerived || column.Layouts.Exists(other => !other.Name.Equals(Name))) column.ShowClasses();
        column.Declare(_class);
    }

    /// <summary>The current name of the class.</summary>
    public JsonEncodedText Name { get; }

    public bool IsMap { get; }

    /// <summary>The deployed version of the class; null if the catalog lacks it.</summary>
    public ClassShape? Class => _class.Class;

    /// <summary>The number of its objects.</summary>
    public long Objects { get; set; }

    /// <summary>The number of those that were not read through the class.</summary>
    public long Stored { get; set; }

    /// <summary>The number of those that a conversion might change.</summary>
    public long Unconverted { get; set; }

    /// <summary>The type of a tuple's item or a computed property. Their columns still follow their values.</summary>
    public Declared HintFor(Column field, StateReading? reading)
    {
        if (_hints.TryGetValue(field, out Declared? known)) return known;
        TypeShape? type = Array.Find(_class.TupleItems, item => item.Name == field.Member)?.Type;
        if (reading?.Computed.GetValueOrDefault($"{Class?.Name}.{field.Member}") is { } computed) type = Declared.ShapeOf(computed);
        return _hints[field] = Declared.Of(type, _class.Catalog);
    }

    /// <summary>Finds or adds the layout for a <c>$type</c> in its quotes, which is empty if the object has none.</summary>
    public static Layout Of(Column column, ReadOnlySpan<byte> stored, Declared declared, ShapeCatalog catalog)
    {
        foreach (Layout known in column.Layouts)
            if (stored.SequenceEqual(known._stored) && known._declared.Type.Name == declared.Type.Name) return known;
        if (column.Layouts.Count == MostOfAColumn) column.BecomeJson();
        column.Layouts.Add(new Layout(column, stored, declared, catalog));
        return column.Layouts[^1];
    }

    /// <exception cref="InvalidOperationException">The text has half of a surrogate pair.</exception>
    public static string Unescape(ReadOnlySpan<byte> text) => JsonElement.Parse([(byte)'"', .. text, (byte)'"']).GetString()!;

    /// <summary>Whether the class has retired a stored member, so that no grain sees it.</summary>
    public bool Retires(ReadOnlySpan<byte> name) => Class?.Retired is not null && Class.Retires(Encoding.UTF8.GetString(name));

    /// <summary>Finds the field of a member of an object.</summary>
    public (Column Field, Declared Type) Find(ReadOnlySpan<byte> name, JsonElement owner)
    {
        Slot slot = SlotOf(name);

        // As for the grain, a member of the current name wins over one of a former name.
        if (slot.Field.LastObject != _column.Objects && (slot.NewName is null || !owner.TryGetProperty(slot.NewName, out _)))
            return (slot.Field, slot.Type);
        string stored = Unescape(name);
        return (_column.Field(stored.TrimStart('#'), $"\0second {stored}"), slot.Type);
    }

    private Slot SlotOf(ReadOnlySpan<byte> name)
    {
        // Members nearly always come in the same order.
        for (int left = _slots.Count; left > 0; left--)
        {
            if (_next >= _slots.Count) _next = 0;
            if (_slots[_next++] is var known && name.SequenceEqual(known.Stored)) return known;
        }

        string stored = Unescape(name), plain = stored.TrimStart('#');
        MemberShape? current = _class.Class is { } shape ? _class.Catalog.FindSuccessor(shape, stored) : null;
        Declared type = Declared.Of((current ?? _class.Catalog.FindMember(_class.Type.Name, stored))?.Type, _class.Catalog);
        if (_slots.Count == MostSlots) _column.BecomeJson();
        _slots.Add(new Slot(name.ToArray(), _column.Field(current?.Name ?? plain), type, current?.Name == plain ? null : current?.Name));
        return _slots[^1];
    }

    private sealed record Slot(byte[] Stored, Column Field, Declared Type, string? NewName);
}
