using Quorleans.Hosting.Browsing;
using Quorleans.Providers.Shapes;
using Quorleans.Providers.States;

namespace Quorleans.Hosting;

/// <summary>Prints grains as the application names them, so that <see cref="GrainName"/> reads them back. Immutable.</summary>
/// <param name="catalogs">The catalogs of shapes. A key whose kind they do not know is printed as it is stored.</param>
internal sealed class GrainNames(IReadOnlyList<(StateScope Scope, ShapeCatalog Shapes)> catalogs)
{
    private const KeyKinds Integers = KeyKinds.Integer | KeyKinds.IntegerCompound, Guids = KeyKinds.Guid | KeyKinds.GuidCompound;
    private const int MostBytes = 200;

    /// <summary>The names in a store without a catalog.</summary>
    public static GrainNames None { get; } = new([]);

    /// <summary>Prints a grain type. Its slashes are escaped, because the first one of a name ends the type.</summary>
    public static string Of(GrainType type) => Escape(type.AsSpan()).Replace("/", @"\x2f", StringComparison.Ordinal);

    /// <summary>Prints a key in a form; null if it is no key of that kind.</summary>
    public static string? TryPrint(GrainId grain, KeyForm form) => form switch
    {
        KeyForm.Stored => Escape(grain.Key.AsSpan()),
        KeyForm.Guid => StoredKeys.AsGuid(Escape(grain.Key.AsSpan())),
        KeyForm.Decimal => StoredKeys.AsInteger(Escape(grain.Key.AsSpan())),
        _ => null,
    };

    /// <summary>Adds the catalogs of a service, or for null those of all.</summary>
    public async Task<GrainNames> WithAsync(RangeReader read, string? service, CancellationToken cancellationToken) => await WithAsync(
        read,
        await read.ScopesAsync([.. ShapeCatalog.Root], new(service, null), cancellationToken).ToArrayAsync(cancellationToken),
        cancellationToken);

    /// <summary>Adds the catalogs of some scopes.</summary>
    public async Task<GrainNames> WithAsync(RangeReader read, StateScope[] scopes, CancellationToken cancellationToken)
    {
        List<(StateScope, ShapeCatalog)> all = [.. catalogs];
        foreach (StateScope scope in scopes) all.Add((scope, await ShapeCatalog.ReadAsync(read, scope, cancellationToken)));
        return new(all);
    }

    /// <summary>The names in the service of a scope. Another service may have other keys for a type of the same name.</summary>
    public GrainNames In(StateScope scope) => new([.. catalogs.Where(one => one.Scope.ServiceId == scope.ServiceId)]);

    /// <summary>The form in which people write the keys of a type; null if its kind is unknown, or it has several.</summary>
    public KeyForm? FormOf(GrainType type) => KindsOf(type) switch
    {
        KeyKinds.None => null,
        KeyKinds.Text => KeyForm.Stored,
        var kinds => (kinds & ~Integers) == 0 ? KeyForm.Decimal : (kinds & ~Guids) == 0 ? KeyForm.Guid : null,
    };

    /// <summary>Whether a type is known to have integer keys, perhaps among others.</summary>
    public bool HasIntegers(GrainType type) => (KindsOf(type) & Integers) != 0;

    /// <summary>The class of a state, for the names of its enums.</summary>
    public ValueShape ShapeOf(StateScope scope, GrainType type, string state) =>
        catalogs.FirstOrDefault(one => one.Scope == scope).Shapes is { } shapes ? new(shapes, shapes.StateOf(type, state)) : default;

    /// <summary>Prints a whole key.</summary>
    public string KeyOf(GrainId grain)
    {
        KeyForm form = FormOf(grain.Type) ?? KeyForm.Stored;
        if (TryPrint(grain, form) is { } written) return written;

        // GrainId.Create takes any key. An escape keeps the text 007 apart from the integer 7.
        string stored = Escape(grain.Key.AsSpan());
        return GrainName.Parse(grain.Type, stored, null).In(form).Contains(grain)
            ? stored
            : Escape(grain.Key.AsSpan()[0]) + Escape(grain.Key.AsSpan()[1..]);
    }

    /// <summary>Prints a key, or the beginning of a long one.</summary>
    public string ShortKeyOf(GrainId grain) => grain.Key.AsSpan().Length <= MostBytes
        ? KeyOf(grain)
        : KeyOf(new GrainId(grain.Type, new IdSpan(Show.Beginning(grain.Key.AsSpan(), MostBytes).ToArray()))) + "…";

    /// <summary>Prints <c>TYPE/KEY</c> for a message, shortened if it is long.</summary>
    public string Of(GrainId grain) =>
        $"{(grain.Type.AsSpan().Length <= MostBytes ? Of(grain.Type) : Show.Name(grain.Type.AsSpan()))}/{ShortKeyOf(grain)}";

    /// <summary>Prints a grain that a record has in Orleans' own text.</summary>
    public string Of(string stored) => GrainId.TryParse(stored, out GrainId grain) ? Of(grain) : Show.Name(stored);

    /// <summary>The values of <c>--grain</c> and <c>--key-type</c> that name a grain in any store. The key needs no quotes.</summary>
    public (string Name, string KeyType) ForCommand(GrainId grain)
    {
        (string key, string keyType) = ShellWord.OfKey(grain.Key.AsSpan());
        if (keyType == GrainName.Text && FormOf(grain.Type) == KeyForm.Decimal && TryPrint(grain, KeyForm.Decimal) is { } number)
            (key, keyType) = (number, GrainName.Integer);
        return ($"{Of(grain.Type)}/{key}", keyType);
    }

    // The escape of a character above U+FFFF has more digits than Unescape reads.
    private static string Escape(ReadOnlySpan<byte> bytes) => TextEscaper.Escape(bytes) is var text
        && (!text.Contains(@"\u", StringComparison.Ordinal) || bytes.SequenceEqual(TextEscaper.Unescape(text)))
            ? text
            : string.Concat(bytes.ToArray().Select(static one => TextEscaper.Escape([one])));

    private static string Escape(byte one) => FormattableString.Invariant($@"\x{one:x2}");

    private KeyKinds KindsOf(GrainType type) =>
        type.IsDefault ? KeyKinds.None : catalogs.Aggregate(KeyKinds.None, (kinds, one) => kinds | one.Shapes.KeysOf(type));
}
