using System.Collections.Concurrent;
using System.Dynamic;
using System.Globalization;
using System.Reflection;
using Newtonsoft.Json.Serialization;
using Orleans.Serialization.Codecs;
using Orleans.Serialization.Configuration;
using Quorleans.Providers.Storage.Json;
using Quorleans.Providers.Storage.Json.Changes;

namespace Quorleans.Providers.Shapes;

/// <summary>Describes the classes of the running build for the catalog.</summary>
internal sealed class BuildShapes(StateContracts contracts, TypeManifestOptions manifest)
{
    // A generic class can contain ever larger types, and a collection its own type.
    private const int MostTypes = 10_000, LongestName = 1000, DeepestItem = 8, MostNames = 64;
    private readonly ConcurrentDictionary<Type, ClassShape?> _shapes = [];

    private Type[] Serializable => field ??=
    [
        .. manifest.Serializers.SelectMany(static codec => codec.GetInterfaces())
            .Where(static one => one.IsGenericType && one.GetGenericTypeDefinition() == typeof(IFieldCodec<>))
            .Select(static one => one.GenericTypeArguments[0]),
    ];

    /// <inheritdoc cref="StateContracts.IsStrict"/>
    public bool IsStrict => contracts.IsStrict;

    /// <summary>The declared renames and retirements.</summary>
    public FormerMembers Former { get; } = new();

    /// <summary>A class after its base classes, by <see cref="MemberShape.Level"/>.</summary>
    public static Type[] LevelsOf(Type type) =>
        [.. MemberReflection.Hierarchy(type).Where(static level => level != typeof(object) && level != typeof(ValueType))];

    /// <summary>The shape of an enum or of an application's class; null for other types.</summary>
    public ClassShape? Of(Type type) => _shapes.GetOrAdd(type, static (type, self) => self.Describe(type), this);

    /// <summary>The types with a shape that some states can contain, as far as their declarations show. Derived classes count.</summary>
    public HashSet<Type> Within(params IEnumerable<Type> states) => Within(states, out _);

    /// <summary>The same types, and whether a limit has left out some of them, or of their aliases.</summary>
    public HashSet<Type> Within(IEnumerable<Type> states, out bool isCut)
    {
        isCut = false;
        (HashSet<Type> seen, Queue<Type> open) = ([], new(states));
        while (seen.Count < MostTypes && open.TryDequeue(out Type? type))
        {
            isCut |= type.ToString().Length > LongestName;
            if (type.ContainsGenericParameters || type.ToString().Length > LongestName || !seen.Add(type)) continue;
            IEnumerable<Type> parts = PlanOf(type) switch
            {
                { } plan when plan.Type != type => [plan.Type],
                { Form: JsonForm.Items or JsonForm.Entries } when contracts.Model.CollectionOf(type) is { } shape =>
                    [shape.ItemType, shape.KeyType ?? shape.ItemType],
                { Form: JsonForm.Members } when StateModel.IsFramework(type) => type.GenericTypeArguments,
                { Form: JsonForm.Members } => StoredOf(type).Where(static member => member.Original.Converter is null)
                    .Select(static member => member.Type).Concat(type.IsSealed ? [] : Serializable.Where(type.IsAssignableFrom)),
                _ => [],
            };
            foreach (Type part in parts) open.Enqueue(part);
        }

        seen.RemoveWhere(type => Of(type) is null);
        isCut |= open.Count > 0 || seen.Any(static type => NamesOf(type).Count() >= MostNames);
        return seen;
    }

    /// <summary>Whether a class has a member with a stored name, but excludes it.</summary>
    public bool Ignores(Type type, string stored) => LevelsOf(type)
        .SelectMany(level => level.GetMember(stored.TrimStart('#'), MemberTypes.Field | MemberTypes.Property, MemberReflection.Declared))
        .Any(contracts.Model.IsExcluded);

    /// <summary>The names of a class's private fields whose values can make a write fail.</summary>
    public IEnumerable<string> UnstoredFieldsOf(Type type)
    {
        if (type.IsEnum || type.ContainsGenericParameters || Of(type) is null) return [];
        return contracts.Model.UnstoredFieldsOf(type).Where(static one => !IsLock(one)).Select(MemberReflection.NameOf).Distinct();

        static bool IsLock(MemberInfo member) => member is FieldInfo { IsInitOnly: true } one && one.FieldType == typeof(object);
    }

    /// <summary>Describes a declared type.</summary>
    public TypeShape TypeOf(Type declared, int depth = 0)
    {
        Type type = Nullable.GetUnderlyingType(declared) ?? declared;
        bool hasItems = depth < DeepestItem && ShowsItems(type);
        CollectionShape? collection = hasItems ? contracts.Model.CollectionOf(type) : null;
        return new(type.ToString())
        {
            IsNullable = type != declared,
            Key = collection?.KeyType is { } key ? TypeOf(key, depth + 1) : null,
            Item = collection is null ? null : TypeOf(collection.ItemType, depth + 1),
        };
    }

    private static string[]? Sorted(IEnumerable<string> names) =>
        names.Distinct().Order(StringComparer.Ordinal).ToArray() is [_, ..] all ? all : null;

    // The own name comes first. A generic class is also known by the aliases of its arguments.
    private static IEnumerable<string> NamesOf(Type type)
    {
        if (type.GetElementType() is { } item) return NamesOf(item).Select(name => name + type.ToString()[item.ToString().Length..]);
        IEnumerable<string> aliases = type.GetCustomAttributes<AliasAttribute>(inherit: false).Select(static alias => alias.Alias);
        if (!type.IsConstructedGenericType) return aliases.Prepend(type.ToString());
        string[] lists = [""];
        foreach (string[] names in type.GenericTypeArguments.Select(static argument => NamesOf(argument).ToArray()))
            lists = [.. lists.SelectMany(_ => names, static (list, name) => list == "" ? name : $"{list},{name}").Take(MostNames)];
        return aliases.Prepend(type.GetGenericTypeDefinition().FullName!).SelectMany(_ => lists, static (name, list) => $"{name}[{list}]");
    }

    private static string AliasOf(Type type) =>
        type.GetCustomAttributes<AliasAttribute>(inherit: false).FirstOrDefault()?.Alias ?? type.ToString().Split('[')[0];

    // Dynamic values keep the description that 0.8 gave them. Another one would make an unchanged class a new version.
    private bool ShowsItems(Type type)
    {
        if (type == typeof(ExpandoObject)) return false;
        return JsonValues.IsFor(type) || PlanOf(type)?.Form is JsonForm.Items or JsonForm.Entries;
    }

    private ReadPlan? PlanOf(Type type)
    {
        try
        {
            return contracts.PlanOf(type);
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // A write of such a value reports the error.
            return null;
        }
    }

    private IEnumerable<StateMember> StoredOf(Type type) =>
        contracts.Model.MembersOf(type).Where(static member => member.Role != MemberRole.Derived);

    private ClassShape? Describe(Type type)
    {
        if (PlanOf(type) is not { Form: not JsonForm.Unknown } plan || plan.Type != type || GrainClasses.IsOfOrleans(type)) return null;
        ClassShape shape = new(type.ToString()) { Aliases = Sorted(NamesOf(type).Skip(1)) };
        if (type.IsEnum)
        {
            return shape with
            {
                IsFlags = type.IsDefined(typeof(FlagsAttribute)),
                Values = Enum.GetNames(type).Order(StringComparer.Ordinal)
                    .ToDictionary(static one => one, one => Convert.ToDecimal(Enum.Parse(type, one), CultureInfo.InvariantCulture)),
            };
        }

        return plan.Form != JsonForm.Members || plan.IsOpen || StateModel.IsFramework(type) ? null : shape with
        {
            // The order of the source must not make a new version.
            Members = [.. StoredOf(type).Select(member => Describe(type, member)).OrderBy(static one => one.Name, StringComparer.Ordinal)],
            Computed = Sorted(contracts.Model.MembersOf(type).Except(StoredOf(type)).Select(static member => member.JsonName)),
            Retired = Former.RetiredOf(type) is [_, ..] retired ? retired : null,
            Bases = LevelsOf(type) is [.. var bases, _] && bases.Length > 0 ? [.. bases.Select(AliasOf)] : null,
            Conversions = StoredConversions.Of((JsonObjectContract)contracts.Model.ResolveContract(type)),
        };
    }

    private MemberShape Describe(Type type, StateMember member)
    {
        Type owner = member.Info.DeclaringType!;
        Attribute[] attributes = member.FindAttributes();
        string name = member.JsonName.TrimStart('#');
        return new(name, TypeOf(member.Type))
        {
            Source = member.HiddenNames is [[_, .. var source], ..] && source != name ? source : null,
            Id = attributes.OfType<IdAttribute>().FirstOrDefault()?.Id,
            Level = LevelsOf(owner).Length - 1,
            Former = Sorted(Former.NamesOf(type, name, attributes)),
            IsNew = attributes.OfType<NewMemberAttribute>().Any(),
        };
    }
}
