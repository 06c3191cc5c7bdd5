using System.Collections;
using System.Globalization;
using System.Runtime.CompilerServices;

namespace Quorleans.Providers.Storage.Json;

/// <summary>Writes the JSON of one state with the bytes that Json.NET would write, and reads back only its odd values.</summary>
/// <remarks>
/// Values of <see cref="PlainTypes"/> and <see cref="PlainScalars"/> are certain to be read back unchanged. Any other value is odd, and
/// goes to an <see cref="OddWriter"/> with all that it contains. This class refuses nothing: in doubt it gives up, and the check of the
/// whole state decides.
/// </remarks>
/// <param name="contracts">Describes the types.</param>
/// <param name="declared">The type of the state.</param>
/// <param name="json">Receives the JSON.</param>
internal sealed class PlainWriter(StateContracts contracts, Type declared, JsonOutput json)
{
    // A list takes two levels of JSON.
    private const int MaxDepth = StateJsonSerializer.MaxDepth / 4;

    // Byte arrays are converted in pieces. Base64 needs a multiple of 3.
    private const int PieceLength = 3 << 12;

    // Stands for the id of an object whose next occurrence Json.NET may write in full.
    private const int NoReference = -1;
    private readonly Dictionary<object, int> _seen = new(16, ReferenceEqualityComparer.Instance);
    private readonly WrittenTypes _types = contracts.NewTypeList();

    // The ids of the objects that a read creates only after the current value, which is an argument of their constructors.
    private readonly Stack<int> _uncreated = new();
    private OddWriter? _odd;
    private int _ids, _depth, _hiddenDepth, _skippedDepth;
    private bool _hasAliases, _hasDerived;
    private PlainMember? _member;

    private enum Result
    {
        Written,
        Odd,
        GivenUp,
    }

    /// <summary>False makes it give up at the first odd value.</summary>
    public bool TakesOddValues { get; init; } = true;

    /// <summary>Whether the record lacks the value of a computed member, or has only a mark for the default of a struct.</summary>
    public bool HasOmitted { get; private set; }

    /// <summary>The types of the record; null if each is plain and declared.</summary>
    public List<Type>? UnforeseenTypes => _hasDerived || _odd is not null ? _types.All : null;

    /// <inheritdoc cref="StateComparison.Doubts"/>
    public IReadOnlyCollection<string> Doubts => _odd?.Doubts ?? [];

    /// <summary>The characters of the odd values.</summary>
    public int OddLength => _odd?.Length ?? 0;

    /// <summary>The member at which it has given up, or else that of the largest odd value; null for the state itself.</summary>
    public StateMember? Cause => (_member ?? _odd?.Largest)?.Member;

    /// <summary>Returns the record; null if the whole state needs the check.</summary>
    public BinaryData? TryWrite(object? state)
    {
        try
        {
            do
            {
                (_ids, _odd) = (0, null);
                _seen.Clear();
                if (state is null || WriteValue(state, contracts.Plain.SlotOf(declared), default) != Result.Written) return null;
            }
            while (!json.TryFinish());
            if (_odd?.AreReadBack(declared) == false) return null;
        }
        catch (Exception e) when (e is not (OutOfMemoryException or StateTooLargeException))
        {
            // A getter, a setter or a converter has failed.
            return null;
        }

        if (_hasAliases || _odd is not null) _types.AddAliases(json);
        return new BinaryData(json.Bytes);
    }

    private static Func<object> Within(Func<object> owner, PlainMember member) => () => member.InitialIn(owner())!;

    // A read takes the comparer from the id, or else from the initial collection.
    private static bool KeepsComparer(object items, PlainType type, object? initial) => type.Collection!.ComparerOf(items) is null
        && (initial?.GetType() != type.Read || type.Collection.ComparerOf(initial) is null);

    private Result WriteValue(object? value, PlainSlot slot, Initial initial)
    {
        if (value is null) return slot.TakesNull && Write("null") ? Result.Written : Result.GivenUp;
        if (slot.Scalar != Scalar.None) return PlainScalars.TryWrite(json, value, slot.Scalar) ? Result.Written : Result.Odd;
        if (slot.Find(value.GetType()) is not { } type || !type.CanMeet(initial.Value, slot.MayFill)) return Result.Odd;
        if (!contracts.Plain.IsAllowedIn(declared, type) || (!slot.IsValueType && _odd?.HasWritten(value) == true)) return Result.Odd;
        string? tag = type.HasId && !slot.OmitsId ? type.Collection?.TagOf(value) ?? "" : null;
        if (type.Item is { } item)
        {
            if (item.HasOddItems && value is not ICollection { Count: 0 }) return Result.Odd;
            if (tag is null or "" && !KeepsComparer(value, type, initial.Value)) return Result.Odd;
        }

        bool isReferable = tag is not null && type.Collection is null && value is not ValueType
            && slot.Visibility == Visibility.Read && _hiddenDepth + _skippedDepth == 0;
        bool isNew = !type.HasId || slot.IsValueType || _seen.TryAdd(value, isReferable ? _ids : NoReference);
        _hasDerived |= !ReferenceEquals(type.Written, slot.Type);
        bool isWritten = isNew ? TryWriteObject(value, type, tag, slot.MayFill ? initial : default) : TryWriteReference(_seen[value]);
        return isWritten ? Result.Written : Result.GivenUp;
    }

    private bool TryWriteReference(int id) =>
        id != NoReference && !_uncreated.Contains(id) && Write("{\"$ref\":\"") && PlainScalars.TryFormat<long>(json, id) && Write("\"}");

    // The tag is the suffix of the id, or null for an object without one.
    private bool TryWriteObject(object value, PlainType type, string? tag, Initial filled)
    {
        if (++_depth > MaxDepth) return false;
        _types.Note(type.Named);
        _hasAliases |= type.HasAliases;
        _uncreated.Push(tag is not null && type.Prototype is null ? _ids : NoReference);
        if (tag is not null)
        {
            json.Write("{\"$id\":\"");
            PlainScalars.TryFormat<long>(json, _ids++);
            json.Write(tag);
        }

        json.Write(tag is null ? "{\"$type\":" : "\",\"$type\":");
        json.Write(type.Name);
        bool isWritten = type switch
        {
            { Create: { } create } => TryWriteMembers(value, type, filled.Value is null ? new(type.Prototype, create) : filled),
            { Collection: null } => WriteBytes((byte[])value),
            { Collection.KeyType: null } => TryWriteItems((IEnumerable)value, type),
            _ => TryWriteEntries((IDictionary)value, type),
        };
        _uncreated.Pop();
        _depth--;
        return isWritten && Write("}");
    }

    private bool TryWriteMembers(object target, PlainType type, Initial owner)
    {
        (PlainMember? outer, int oddBefore) = (_member, OddLength);
        bool needsMarks = false;
        foreach (PlainMember member in type.Members)
        {
            // The marks come after the stored members, and stand for the omitted ones.
            if (member.IsMark && !needsMarks) continue;
            bool isWritten = member.TryGet(target, out object? value);
            needsMarks |= !isWritten;
            HasOmitted |= isWritten ? value is null && member.Member.Default is not null : member.Setter is null;
            if (!isWritten) continue;
            json.Write(member.Label);
            if (value is not null && PlainScalars.TryWrite(json, value, member.Scalar)) continue;
            _member = member;
            if ((value is null && !HasDefault(member.Member, target)) || !TryWriteMember(value, member, owner)) return false;
        }

        _member = outer;
        return !type.IsComparedByCodec || OddLength == oddBefore;
    }

    private bool TryWriteMember(object? value, PlainMember member, Initial owner)
    {
        (int hidden, int skipped) = (member.Visibility == Visibility.Hidden ? 1 : 0, member.Setter is null ? 1 : 0);
        (_hiddenDepth, _skippedDepth) = (_hiddenDepth + hidden, _skippedDepth + skipped);
        object? initial = member.InitialIn(owner.Value);
        Result result = WriteValue(value, member, new(initial, initial is null or IEnumerable ? null : Within(owner.Create!, member)));
        bool isWritten = result == Result.Written || (result == Result.Odd && TryWriteOdd(new(value!, member, owner.Create, null)));
        (_hiddenDepth, _skippedDepth) = (_hiddenDepth - hidden, _skippedDepth - skipped);
        return isWritten;
    }

    // Null stands for a struct that equals its default. The struct's own Equals may overlook a member.
    private bool HasDefault(StateMember member, object target) => member.Default is not { } standard
        || RuntimeHelpers.Equals(member.Get(target), standard)
        || new StateComparison(contracts.Model).Compare(member.Get(target), standard) is null;

    private bool TryWriteItems(IEnumerable items, PlainType type)
    {
        json.Write(",\"$values\":[");
        string separator = "";
        foreach (object? item in items)
        {
            if (!(Write(separator) && TryWriteItem(item, type))) return false;
            separator = ",";
        }

        return Write("]");
    }

    private bool TryWriteEntries(IDictionary entries, PlainType type)
    {
        for (IDictionaryEnumerator entry = entries.GetEnumerator(); entry.MoveNext();)
        {
            // The format's own names begin with these characters.
            if (Convert.ToString(entry.Key, CultureInfo.InvariantCulture) is not { } key || key is ['$' or '#', ..]) return false;
            if (!(Write(",") && PlainScalars.TryWrite(json, key, Scalar.String) && Write(":") && TryWriteItem(entry.Value, type)))
                return false;
        }

        return true;
    }

    private bool TryWriteItem(object? item, PlainType owner) => WriteValue(item, owner.Item!, default) is var result
        && (result == Result.Written || (result == Result.Odd && TryWriteOdd(new(item!, owner.Item!, null, owner.Collection))));

    private bool TryWriteOdd(OddValue value) => TakesOddValues && (_odd ??= new(contracts, json, _types, _seen.ContainsKey))
        .TryWrite(value with { IsHidden = _hiddenDepth > 0, IsSkipped = _skippedDepth > 0 }, _member, ref _ids);

    private bool WriteBytes(byte[] bytes)
    {
        json.Write(",\"$value\":\"");
        for (int at = 0; at < bytes.Length; at += PieceLength)
            json.Write(Convert.ToBase64String(bytes, at, Math.Min(PieceLength, bytes.Length - at)));
        return Write("\"");
    }

    private bool Write(string text)
    {
        json.Write(text);
        return true;
    }

    /// <summary>The object that a read meets in a place.</summary>
    /// <param name="Value">An example that must not be changed, or null.</param>
    /// <param name="Create">Creates another one, for the check of an odd member.</param>
    private readonly record struct Initial(object? Value, Func<object>? Create);
}
