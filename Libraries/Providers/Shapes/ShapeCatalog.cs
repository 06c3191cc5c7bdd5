using System.Security.Cryptography;
using System.Text.Json;
using System.Text.Json.Serialization;
using Quorleans.Clerk;
using Quorleans.KeyValue;
using Quorleans.Providers.Keys;
using Quorleans.Providers.States;

namespace Quorleans.Providers.Shapes;

/// <summary>The grain types and the versions of state classes that the silos of one scope have recorded. Immutable.</summary>
/// <remarks>Each version has its own key, so a restore adds to the catalog of its target. See docs/internals/on-disk-shapes.md.</remarks>
internal sealed class ShapeCatalog(IReadOnlyList<GrainShape> grains, IReadOnlyList<ClassShape> classes)
{
    private static readonly JsonSerializerOptions Json = new(OwnJson.Plain)
    {
        DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingDefault, RespectNullableAnnotations = true,
    };

    private readonly ILookup<string, GrainShape> _grains = grains.ToLookup(static grain => grain.Type);
    private readonly ILookup<string, ClassShape> _classes = classes
        .SelectMany(NamesOf, static (shape, name) => (shape, name)).ToLookup(static one => one.name, static one => one.shape);

    /// <summary>The beginning of the keys of all catalogs.</summary>
    public static ReadOnlySpan<byte> Root => KeyFamilies.Shapes.Prefix;

    /// <summary>The catalog of a store that has none.</summary>
    public static ShapeCatalog Empty { get; } = new([], []);

    public IReadOnlyList<GrainShape> Grains => grains;

    public IReadOnlyList<ClassShape> Classes => classes;

    /// <summary>The keys of a scope's catalog. They are in one shard.</summary>
    public static KeyRange RangeOf(StateScope scope) => KeyRange.OfPrefix(KeyOf(scope, ""u8));

    /// <summary>The key whose version changes with each change of a scope's catalog.</summary>
    public static byte[] HeadOf(StateScope scope) => KeyOf(scope, "head"u8);

    public static byte[] KeyOf(StateScope scope, GrainShape grain) => [.. KeyOf(scope, "grain/"u8), .. KeyText.Escape(grain.Type)];

    public static byte[] KeyOf(StateScope scope, ClassShape shape) => [.. KeyOf(scope, "class/"u8), .. KeyText.Escape(HashOf(shape))];

    /// <summary>Identifies a version by its content.</summary>
    public static string HashOf(ClassShape shape) =>
        Convert.ToHexString(SHA256.HashData(Encode(shape with { First = 0, Last = 0, After = 0 })), 0, 12);

    /// <summary>The stored value of a <see cref="GrainShape"/> or a <see cref="ClassShape"/>.</summary>
    public static byte[] Encode<T>(T entry) => JsonSerializer.SerializeToUtf8Bytes(entry, Json);

    /// <summary>Reads the catalog of a scope. It skips entries that it does not understand.</summary>
    public static async Task<ShapeCatalog> ReadAsync(RangeReader read, StateScope scope, CancellationToken cancellationToken)
    {
        (List<GrainShape> grains, List<ClassShape> classes, int start) = ([], [], KeyOf(scope, ""u8).Length);
        await foreach (ScanItem item in read(RangeOf(scope), RangeReaders.All, cancellationToken).ConfigureAwait(false))
        {
            ReadOnlySpan<byte> name = item.Key.Span[start..];
            if (name.StartsWith("grain/"u8) && Decode<GrainShape>(item) is { Type: not null, States: not null } grain) grains.Add(grain);
            if (name.StartsWith("class/"u8) && Decode<ClassShape>(item) is { Name: not null } shape) classes.Add(shape);
        }

        return new(grains, classes);
    }

    /// <summary>A grain type by its <see cref="GrainShape.Type"/>, or null.</summary>
    public GrainShape? FindGrain(string type) => _grains[type].FirstOrDefault();

    /// <summary>The kinds of keys of a grain type; none if it is unknown.</summary>
    public KeyKinds KeysOf(GrainType type) => FindGrain(GrainShape.NameOf(type))?.Keys ?? KeyKinds.None;

    /// <summary>The declared type of a state, or null.</summary>
    public TypeShape? StateOf(GrainType type, string name) => FindGrain(GrainShape.NameOf(type))?.States.GetValueOrDefault(name);

    /// <summary>The last deployed version of a class or an enum, by its <see cref="TypeShape.Name"/>; null for other types.</summary>
    public ClassShape? Find(string name) => _classes[name].MaxBy(static shape => shape.Last);

    /// <summary>A stored member, in the last deployed version of its class that has it; otherwise null.</summary>
    public MemberShape? FindMember(string className, string stored) => _classes[className].OrderByDescending(static shape => shape.Last)
        .Select(shape => shape.Find(stored)).FirstOrDefault(static member => member is not null);

    /// <summary>The recorded versions of a class, also under its other names, in the order of their first appearance.</summary>
    public ClassShape[] VersionsOf(ClassShape shape) =>
    [
        .. NamesOf(shape).SelectMany(name => _classes[name]).Where(MayBe(shape)).SelectMany(NamesOf).Distinct()
            .SelectMany(name => _classes[name]).Where(MayBe(shape)).Distinct().OrderBy(static version => version.First),
    ];

    /// <summary>The member of a version that certainly gets the value of a stored name, also after renames; otherwise null.</summary>
    public MemberShape? FindSuccessor(ClassShape current, string stored) => current.Find(stored)
        ?? Array.Find(current.Members, member => member.Name.Equals(stored, StringComparison.OrdinalIgnoreCase))
        ?? new MemberRenames(VersionsOf(current), (old, member) => AreSame(old.Type, member.Type, Find)).SuccessorsOf(stored, current)
            .Where(static one => one.Evidence != Evidence.Unclear).Select(one => current.Find(one.Name)).FirstOrDefault();

    /// <summary>Whether two types are equal, except for renamed classes. The function finds the later type's classes.</summary>
    public bool AreSame(TypeShape? before, TypeShape? after, Func<string, ClassShape?> find)
    {
        if (before is null || after is null || before == after) return before == after;
        if (before.IsNullable != after.IsNullable) return false;
        if (before.Item is null) return find(after.Name) is { } known && VersionsOf(known).Any(version => version.Name == before.Name);
        return CollectionOf(before) == CollectionOf(after)
            && AreSame(before.Item, after.Item, find) && AreSame(before.Key, after.Key, find);

        static string CollectionOf(TypeShape type) => type.Name.EndsWith("[]", StringComparison.Ordinal) ? "" : type.Name.Split('[')[0];
    }

    // An alias counts more than a name that another class has taken.
    private static Func<ClassShape, bool> MayBe(ClassShape shape) =>
        other => shape.Aliases is null || other.Aliases is null || shape.Aliases.Intersect(other.Aliases).Any();

    private static IEnumerable<string> NamesOf(ClassShape shape) => (shape.Aliases ?? []).Append(shape.Name).Distinct();

    private static byte[] KeyOf(StateScope scope, ReadOnlySpan<byte> name) => [.. scope.Below(Root), .. "}/"u8, .. name];

    private static T? Decode<T>(ScanItem item) where T : class
    {
        try
        {
            return JsonSerializer.Deserialize<T>(item.Value.Span, Json);
        }
        catch (JsonException)
        {
            return null;
        }
    }
}
