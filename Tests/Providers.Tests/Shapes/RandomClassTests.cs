using System.Collections;
using System.Collections.Immutable;
using System.Globalization;
using System.Reflection;
using System.Runtime.CompilerServices;
using Newtonsoft.Json;
using Quorleans.Providers.Tests.Clusters;
using Quorleans.Tests.Shared;

namespace Quorleans.Providers.Tests.Shapes;

/// <summary>Random values in random pairs of classes. A read may fail only in a direction in which a type has become narrower.</summary>
[Collection(nameof(ClassesNode))]
[Slow]
public sealed class RandomClassTests(OneNode node)
{
    private const BindingFlags All = BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic;
    private static readonly decimal[] Numbers =
        [0, 1, 1, 2, 7, 20.00m, 19.99m, -1, 300, 70_000, 16_777_217, (1L << 53) + 1, ulong.MaxValue, 0.1234567890123456789m, 1e-7m];

    [Fact]
    public async Task SurvivingMembers_KeepTheirValues_OrTheReadFails()
    {
        ClassPair[] pairs = [.. Enumerable.Range(0, Depth.Of(300)).Select(static seed => new ClassPair(seed))];
        using Builds builds = new(node.Clerk);
        Build old = await builds.DeployAsync(string.Concat(pairs.Select(static pair => pair.Source(isNew: false))) + "class S;");
        Build next = await builds.DeployAsync(string.Concat(pairs.Select(static pair => pair.Source(isNew: true))) + "class S;");
        int refused = 0;
        await Assert.AllAsync(pairs, async pair =>
        {
            for (int round = 0; round < 8; round++)
            {
                (bool isBack, string key) = (round % 2 == 1, $"{pair.Seed}-{round}");
                (Build writer, Build reader) = isBack ? (next, old) : (old, next);
                object value = Make(writer.TypeOf(pair.Root), new Random(8 * pair.Seed + round), [], isRoot: true)!;
                try
                {
                    await writer.UseAsync(pair.Root, key, (object _) => value);
                    object? read = await reader.UseAsync(pair.Root, key, Copy, Copy);
                    Assert.Equal(Show(value, ClassPair.Removed, isBack ? null : next), Show(read, ClassPair.Removed));
                }
                catch (JsonSerializationException e) when (isBack ? pair.ChangesTypes : pair.Narrows)
                {
                    Assert.Matches(@"C\d+\.[MR]\d.*(cannot hold|equal items).*\[ConvertStored\]", e.Message);
                    refused++;
                    continue;
                }

                if (isBack) Assert.Equal(Show(value, int.MaxValue), Show(await next.UseAsync(pair.Root, key), int.MaxValue));
            }
        });
        Assert.InRange(refused, 1, 3 * pairs.Length);
    }

    // As `with` does for nested records.
    private static object? Copy(object? value)
    {
        if (value?.GetType().GetMethod("<Clone>$")?.Invoke(value, null) is not { } copy) return value;
        foreach (PropertyInfo member in MembersOf(copy.GetType())) member.SetValue(copy, Copy(member.GetValue(copy)));
        return copy;
    }

    private static uint? IdOf(PropertyInfo member) => member.GetCustomAttribute<IdAttribute>()?.Id;

    private static IEnumerable<PropertyInfo> MembersOf(Type type) =>
        type.GetProperties(All).Where(static one => IdOf(one) >= 0).OrderBy(IdOf);

    // A newer build reads null as 0 in a member that is no longer nullable, if it has warned of that.
    private static int? NullIn(PropertyInfo member, Build? reader) =>
        reader?.TypeOf(member.DeclaringType!.FullName!).GetProperty(member.Name, All)?.PropertyType is { IsValueType: true } type
        && Nullable.GetUnderlyingType(type) is null
        && reader.Messages.Any(line => line.Contains($"{member.DeclaringType!.Name}.{member.Name} is null", StringComparison.Ordinal))
            ? 0 : null;

    private static string Show(object? value, int idsBelow, Build? reader = null) => value switch
    {
        null => "null",
        string or bool or Guid or Enum => $"'{value}'",
        IConvertible number =>
            decimal.Parse(number.ToString(CultureInfo.InvariantCulture), NumberStyles.Float, CultureInfo.InvariantCulture)
            .ToString("F28", CultureInfo.InvariantCulture).TrimEnd('0'),
        IDictionary map => $"<{string.Join(',', map.Keys.Cast<string>().Select(key => $"{key}={Show(map[key], idsBelow, reader)}"))}>",
        IEnumerable items => $"[{string.Join(',', items.Cast<object>().Select(item => Show(item, idsBelow, reader)))}]",
        _ => "{" + string.Join(',', MembersOf(value.GetType()).Where(member => IdOf(member) < idsBelow)
            .Select(member => $"{IdOf(member)}:{Show(member.GetValue(value) ?? NullIn(member, reader), idsBelow, reader)}")) + "}",
    };

    private static object? Make(Type declared, Random random, Dictionary<Type, object> shared, bool isRoot = false)
    {
        Type type = Nullable.GetUnderlyingType(declared) ?? declared;
        if (!isRoot && random.Next(8) == 0) return declared.IsValueType ? Activator.CreateInstance(declared) : null;
        if (type == typeof(string)) return random.GetItems(["", "tea", "\"$id\" é", "2020-01-01T00:00:00Z"], 1)[0];
        if (type == typeof(Guid)) return new Guid(random.Next(), 0, 0, new byte[8]);
        if (type.IsEnum) return Enum.ToObject(type, random.Next(7));
        if (type.IsPrimitive || type == typeof(decimal))
        {
            decimal number = Numbers[random.Next(random.Next(Numbers.Length) + 1)];
            object? made = null;
            _ = Record.Exception(() => made = Convert.ChangeType(number, type, CultureInfo.InvariantCulture));
            return made ?? Activator.CreateInstance(type);
        }

        if (shared.TryGetValue(type, out object? known) && random.Next(3) == 0) return known;
        if (type.IsArray || type.IsGenericType) return shared[type] = MakeCollection(type, random, shared);
        object target = RuntimeHelpers.GetUninitializedObject(type);
        foreach (PropertyInfo member in MembersOf(type)) member.SetValue(target, Make(member.PropertyType, random, shared));
        return shared[type] = target;
    }

    private static object MakeCollection(Type type, Random random, Dictionary<Type, object> shared)
    {
        Type item = type.GetElementType() ?? type.GenericTypeArguments[^1];
        Array items = Array.CreateInstance(item, random.Next(4));
        for (int i = 0; i < items.Length; i++) items.SetValue(Make(item, random, shared), i);
        if (type.IsArray) return items;
        if (type.IsInstanceOfType(items)) type = typeof(List<>).MakeGenericType(item);
        if (type.GetGenericTypeDefinition() == typeof(ImmutableList<>))
            return type.GetMethod("AddRange")!.Invoke(type.GetField("Empty")!.GetValue(null), [items])!;
        if (type.GenericTypeArguments.Length == 1) return Activator.CreateInstance(type, [items])!;
        Type created = type.IsInterface ? typeof(Dictionary<,>).MakeGenericType(type.GenericTypeArguments) : type;
        IDictionary map = (IDictionary)Activator.CreateInstance(created)!;
        foreach (object? one in items) map[$"k{map.Count}"] = one;
        return map;
    }
}
