using System.Text;
using System.Text.Json;
using Quorleans.Providers.Shapes;

namespace Quorleans.Providers.States;

/// <summary>The type of a value in a stored state, as far as a catalog knows it. The default knows nothing.</summary>
internal readonly record struct ValueShape(ShapeCatalog? Catalog, TypeShape? Type)
{
    private const string Pair = "";

    /// <summary>The shape of an array's items. A dictionary as an array has pairs, whose members <see cref="Of"/> knows.</summary>
    public ValueShape Item => this with { Type = Type is { Key: not null } ? Type with { Name = Pair } : Type?.Item };

    /// <summary>The shape of an object with a <c>$type</c>, which may be derived from the declared type.</summary>
    public ValueShape As(ReadOnlySpan<byte> quoted) => Catalog is null || quoted.IsEmpty || Type is { Item: not null }
        ? this
        : this with { Type = new TypeShape(TypeShape.NameOf(Encoding.UTF8.GetString(quoted[1..^1]))) };

    /// <summary>The shape of an object's member, or of a dictionary's value.</summary>
    public ValueShape Of(ReadOnlySpan<byte> member)
    {
        if (Catalog is null || Type is null) return this;
        string name = Encoding.UTF8.GetString(member);
        if (Type.Item is null) return this with { Type = Catalog.FindMember(Type.Name, name)?.Type };
        if (name == "$values") return this;
        return this with { Type = Type.Key is null ? null : Type.Name == Pair && name == "Key" ? Type.Key : Type.Item };
    }

    /// <summary>The grain that a reference or a <see cref="GrainId"/> names; null for all other values.</summary>
    public GrainId? GrainOf(JsonElement value) =>
        (StateDocument.GrainOf(value) ?? StateDocument.GrainOf(value, isId: true)) is ({ Length: > 0 } type, { } key)
        // An id has no mark of its own, so its type must be known.
        && (value.TryGetProperty("Interface"u8, out _) || Catalog?.KeysOf(GrainType.Create(type)) is not (null or KeyKinds.None))
            ? new GrainId(GrainType.Create(type), IdSpan.Create(key))
            : null;

    /// <summary>The name of an enum's value; null for all other values.</summary>
    public string? NameOf(JsonElement value) =>
        Type is not null && value.ValueKind == JsonValueKind.Number && value.TryGetDecimal(out decimal number)
            ? Catalog?.Find(Type.Name)?.NameOf(number)
            : null;
}
