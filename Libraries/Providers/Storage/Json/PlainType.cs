using System.Text;
using Newtonsoft.Json;
using Newtonsoft.Json.Serialization;
using Quorleans.Providers.Storage.Json.Changes;

namespace Quorleans.Providers.Storage.Json;

/// <summary>A class, struct or collection whose reading runs no code of the application that could change a value.</summary>
/// <param name="Named">The type in <c>$type</c>: that of the values, or its nullable form.</param>
/// <param name="Name">The JSON of <c>$type</c>.</param>
internal sealed record PlainType(Type Named, string Name)
{
    /// <summary>The type of the values.</summary>
    public Type Written { get; } = Nullable.GetUnderlyingType(Named) ?? Named;

    /// <summary>The type as which the values are read.</summary>
    public Type Read { get; } = StateTypeNames.Substitute(Nullable.GetUnderlyingType(Named) ?? Named);

    /// <summary>The bytes between the quotes of <see cref="Name"/>.</summary>
    public byte[] Utf8Name { get; } = Encoding.UTF8.GetBytes(Name.Trim('"'));

    /// <summary>Whether a record with it lists aliases.</summary>
    public bool HasAliases { get; init; }

    /// <summary>Whether Json.NET gives its values an <c>$id</c>.</summary>
    public bool HasId { get; init; }

    /// <summary>Whether Orleans allows it in any record. Otherwise it must be one of a state's <see cref="DeclaredTypes"/>.</summary>
    public bool IsAllowed { get; init; }

    /// <summary>The description of a collection; null for other types.</summary>
    public CollectionShape? Collection { get; init; }

    /// <summary>The items of a collection, or the values of a dictionary.</summary>
    public PlainSlot? Item { get; init; }

    /// <summary>The members of a class or struct, in the order of the record.</summary>
    public PlainMember[] Members { get; init; } = [];

    /// <summary>Creates an object with the values that its members have before a read; null for a collection.</summary>
    public Func<object>? Create { get; init; }

    /// <summary>A result of <see cref="Create"/> that never changes; null for a struct, or for a constructor with parameters.</summary>
    public object? Prototype { get; init; }

    /// <summary>The number of members that a record must have, because the others may have defaults or former names.</summary>
    public int Required { get; init; }

    /// <summary>Whether a check uses Orleans' codec for it, which needs the whole object.</summary>
    public bool IsComparedByCodec { get; init; }

    /// <summary>Whether the result of a read is known, if it meets this initial value in a member.</summary>
    public bool CanMeet(object? initial, bool mayFill) =>
        initial is null || initial.GetType() == Read || (Collection is null ? !mayFill : !Read.IsInstanceOfType(initial));
}

/// <summary>A place for values of a declared type: a state, a member, or the items of a collection. Thread-safe.</summary>
internal class PlainSlot
{
    private const int MostRemembered = 16;
    private readonly StateContracts _contracts;
    private readonly bool _hasOwnConverter, _isConverted;
    private PlainType[] _met = [];

    public PlainSlot(Type declared, StateContracts contracts, bool hasOwnConverter = false)
    {
        (Declared, Type) = (declared, Nullable.GetUnderlyingType(declared) ?? declared);
        (_contracts, _hasOwnConverter, IsValueType) = (contracts, hasOwnConverter, declared.IsValueType);
        _isConverted = hasOwnConverter || contracts.Model.HasConverter(Type);
        Scalar = _isConverted ? Scalar.None : PlainScalars.Of(Type);

        // A converter may read null as a value.
        TakesNull = (!IsValueType || Type != declared) && !hasOwnConverter && !contracts.Model.HasConverter(declared);
    }

    public Type Declared { get; }

    /// <summary>The declared type without <see cref="Nullable{T}"/>.</summary>
    public Type Type { get; }

    public bool IsValueType { get; }

    public Scalar Scalar { get; }

    /// <summary>Whether null is read as null, or as the default of a struct.</summary>
    public bool TakesNull { get; protected init; }

    /// <summary>Whether a read fills the initial value.</summary>
    public bool MayFill { get; protected init; }

    /// <summary>Whether Json.NET omits the <c>$id</c> of a value here, because it could not set it.</summary>
    public bool OmitsId { get; protected init; }

    /// <summary>Whether Json.NET writes a struct here by the contract of its nullable form.</summary>
    public bool NamesNullable { get; protected init; }

    public Visibility Visibility { get; protected init; }

    /// <summary>The JSON that it expects; null if its own converter decides.</summary>
    public ReadPlan? Plan => _hasOwnConverter ? null : field ??= _contracts.PlanOf(Declared);

    /// <summary>Whether a collection of such items goes to Json.NET as a whole. That is cheaper than a call for each item.</summary>
    public bool HasOddItems => Scalar == Scalar.None
        && (_isConverted || Type != Declared || (Type.IsAbstract ? ValueWriter.IsUntyped(Type) : Find(Type) is null));

    /// <summary>The description of a value's type; null if such a value is odd here.</summary>
    public PlainType? Find(Type type)
    {
        PlainType[] met = _met;
        foreach (PlainType known in met)
            if (ReferenceEquals(known.Written, type)) return known;
        if (_isConverted || _contracts.Plain.Of(NamesNullable && type == Type ? Declared : type) is not { } plain) return null;
        if (type != Type && !TakesDerived(plain)) return null;
        if (met.Length < MostRemembered) _met = [.. met, plain];
        return plain;
    }

    /// <summary>An earlier result of <see cref="Find"/> with a <c>$type</c>, or null.</summary>
    public PlainType? Recall(ReadOnlySpan<byte> name)
    {
        foreach (PlainType known in _met)
            if (ReferenceEquals(known.Written, known.Read) && name.SequenceEqual(known.Utf8Name)) return known;
        return null;
    }

    private bool TakesDerived(PlainType plain) => Type.IsAssignableFrom(plain.Read) && (plain.Collection is null
        ? plain.Create is not null && _contracts.Model.ResolveContract(Type) is JsonObjectContract
        : Type.IsInterface && _contracts.Model.CollectionOf(Type) is { IsKnown: true });
}

/// <summary>A name in the JSON of a <see cref="PlainType"/>: a member, or the mark of its default value.</summary>
internal sealed class PlainMember : PlainSlot
{
    private readonly object? _omitted;
    private readonly bool _isAlwaysWritten;

    public PlainMember(StateMember member, JsonObjectContract owner, JsonProperty written, JsonProperty read, StateContracts contracts)
        : base(member.Type, contracts, member.Original.Converter is not null)
    {
        (Member, Property, Setter) = (member, written, read.Ignored ? null : read.ValueProvider);
        (Label, Utf8Name) = ($",\"{written.PropertyName}\":", Encoding.UTF8.GetBytes(written.PropertyName!));
        MayFill = Setter is not null && read.ObjectCreationHandling != ObjectCreationHandling.Replace;
        OmitsId = written is { Converter: null, Writable: false } && !owner.CreatorParameters.Contains(written.PropertyName!);
        Visibility = (written.Converter as ValueWriter)?.Visibility ?? Visibility.Read;
        NamesNullable = Type != Declared && written.Converter is null && contracts.Model.ResolveContract(Type) is not JsonArrayContract;
        TakesNull |= read.Converter is NullReader;
        _isAlwaysWritten = written.DefaultValueHandling == DefaultValueHandling.Include;

        // Json.NET has its own defaults for computed members, and that of a char equals no char.
        _omitted = Setter is not null || member.Default is null ? member.Default
            : Type == typeof(char) ? null : Activator.CreateInstance(Type);
    }

    public StateMember Member { get; }

    /// <summary>Its contract for writing.</summary>
    public JsonProperty Property { get; }

    /// <summary>Whether it is written only in place of a default value.</summary>
    public bool IsMark => Property.ShouldSerialize is not null;

    /// <summary>The JSON before its value.</summary>
    public string Label { get; }

    public byte[] Utf8Name { get; }

    /// <summary>Sets it; null if a read skips its value.</summary>
    public IValueProvider? Setter { get; }

    /// <summary>Gets the value to write. Orleans' settings omit null and default values, unless a contract includes them.</summary>
    public bool TryGet(object target, out object? value)
    {
        value = null;
        if (Property.ShouldSerialize?.Invoke(target) == false) return false;
        value = Property.ValueProvider!.GetValue(target);
        return _isAlwaysWritten || !Equals(value, _omitted);
    }

    /// <summary>The value that a read meets in an object, if that can matter.</summary>
    public object? InitialIn(object? target) =>
        target is null || Scalar != Scalar.None || IsValueType || Setter is null ? null : Member.Get(target);
}
