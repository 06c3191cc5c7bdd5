using System.Globalization;
using System.Text;

namespace Quorleans.MapReduce;

/// <summary>
/// The fields of a record. In CSV and TSV they have the names of the header, in JSON those of the properties. Valid
/// until the next record; not safe for several threads.
/// </summary>
public sealed class Row
{
    private readonly List<int> _ends = [];
    private byte[] _bytes = new byte[256];
    private FieldKind[] _kinds = new FieldKind[8];
    private int _used;
    private List<string> _ownNames = [];
    private List<string> _formerNames = [];
    private FieldNames? _names;

    /// <summary>The number of fields.</summary>
    public int Count => _ends.Count;

    /// <summary>The names of the fields; those of columns in a header may be more or fewer than this record's fields.</summary>
    public IReadOnlyList<string> Names => _names is null ? _ownNames : _names.All;

    /// <summary>Whether the names are those of a table's header, and so the same for all records of the file.</summary>
    internal bool HasHeader => _names is not null;

    /// <summary>The name that the next field had in the record before, if it had one.</summary>
    internal string? FormerName => _ownNames.Count < _formerNames.Count ? _formerNames[_ownNames.Count] : null;

    /// <summary>A field's text.</summary>
    /// <param name="index">Its number, from 0.</param>
    public string this[int index] => Encoding.UTF8.GetString(Utf8(index));

    /// <summary>A field's text.</summary>
    /// <exception cref="KeyNotFoundException">The record has no such field.</exception>
    /// <exception cref="FormatException">Several fields have the name.</exception>
    public string this[string name] => IndexOf(name) is >= 0 and int index
        ? this[index]
        : throw new KeyNotFoundException($"the record has no field \"{name}\"; it has {(Names.Count == 0 ? "no names" : string.Join(", ", Names))}");

    /// <summary>A field's text as UTF-8, without quotes.</summary>
    /// <param name="index">Its number, from 0.</param>
    public ReadOnlySpan<byte> Utf8(int index)
    {
        int start = index == 0 ? 0 : _ends[index - 1];
        return _bytes.AsSpan(start, _ends[index] - start);
    }

    /// <summary>The number of the field with a name, exact or in another case; -1 if there is none.</summary>
    /// <exception cref="FormatException">Several fields have the name.</exception>
    public int IndexOf(string name)
    {
        int index = _names?.IndexOf(name) ?? IndexOfOwn(name, StringComparison.Ordinal);
        if (index == -1 && _names is null) index = IndexOfOwn(name, StringComparison.OrdinalIgnoreCase);
        if (index == FieldNames.Several) throw new FormatException($"several fields have the name \"{name}\"; select one by its number");
        return index < Count ? index : -1;
    }

    /// <summary>A field as a number with a decimal point.</summary>
    /// <exception cref="FormatException">The field is not a number.</exception>
    public double Number(string name) => double.TryParse(this[name], NumberStyles.Float, CultureInfo.InvariantCulture, out double number)
        ? number
        : throw new FormatException($"the field {name} is no number: \"{this[name]}\"");

    /// <summary>The index of a column that a user gave by its name or by its number from 1; -1 if the record has no such field.</summary>
    /// <exception cref="FormatException">Several fields have the name.</exception>
    internal int IndexOfColumn(string column)
    {
        int index = IndexOf(column);
        if (index >= 0 || _names?.IndexOf(column) >= 0) return index;
        return NumberOfColumn(column) is int number && number <= Count ? number - 1 : -1;
    }

    /// <summary>The number of a column that a user gave by its number from 1; null for a name.</summary>
    internal static int? NumberOfColumn(string column) =>
        int.TryParse(column, NumberStyles.None, CultureInfo.InvariantCulture, out int number) && number > 0 ? number : null;

    internal void Begin(FieldNames? names)
    {
        _names = names;
        _ends.Clear();
        _used = 0;
        (_ownNames, _formerNames) = (_formerNames, _ownNames);
        _ownNames.Clear();
    }

    /// <summary>Adds a field that has no name, or that of its column.</summary>
    internal void Add(ReadOnlySpan<byte> field)
    {
        Append(field);
        End();
    }

    internal FieldKind KindOf(int index) => index < _ownNames.Count ? _kinds[index] : FieldKind.Text;

    internal void Add(string name, ReadOnlySpan<byte> field, FieldKind kind)
    {
        if (Count == _kinds.Length) Array.Resize(ref _kinds, Count * 2);
        _kinds[Count] = kind;
        _ownNames.Add(name);
        Add(field);
    }

    /// <summary>Adds a part of a field.</summary>
    internal void Append(ReadOnlySpan<byte> part)
    {
        if (_used + part.Length > _bytes.Length) Array.Resize(ref _bytes, Math.Max(_used + part.Length, _bytes.Length * 2));
        part.CopyTo(_bytes.AsSpan(_used));
        _used += part.Length;
    }

    internal void End() => _ends.Add(_used);

    private int IndexOfOwn(string name, StringComparison comparison)
    {
        int found = -1;
        for (int i = 0; i < _ownNames.Count; i++)
            if (string.Equals(_ownNames[i], name, comparison)) found = found == -1 ? i : FieldNames.Several;
        return found;
    }
}
