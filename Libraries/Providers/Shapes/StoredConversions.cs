using System.Reflection;
using Newtonsoft.Json.Serialization;

namespace Quorleans.Providers.Shapes;

/// <summary>Describes the application's own code that reads former members, for <see cref="ClassShape.Conversions"/>.</summary>
internal static class StoredConversions
{
    // The name of a method has no space.
    private const string Setter = "set ", ExtensionData = "extension data", Callback = "extension callback";

    /// <summary>The methods with <see cref="ConvertStoredAttribute"/> by their names, each with its version.</summary>
    public static IEnumerable<KeyValuePair<string, int>> MethodsOf(Type type) => ConvertStoredAttribute.MethodsOf(type)
        .GroupBy(static method => method.Name, static method => method.GetCustomAttribute<ConvertStoredAttribute>()!.Version)
        .Select(static same => KeyValuePair.Create(same.Key, same.Sum()));

    /// <summary>These methods, and the ways that Json.NET has for the same purpose; null for none.</summary>
    public static Dictionary<string, int>? Of(JsonObjectContract contract)
    {
        List<string> ways = [.. contract.Properties.Where(static one => one is { Ignored: false, Readable: false })
            .Select(static one => Setter + one.PropertyName)];
        if (contract.ExtensionDataSetter is not null) ways.Add(contract.OnDeserializedCallbacks.Count > 0 ? Callback : ExtensionData);
        Dictionary<string, int> all = MethodsOf(contract.UnderlyingType).Concat(ways.Select(static way => KeyValuePair.Create(way, 1)))
            .OrderBy(static one => one.Key, StringComparer.Ordinal).ToDictionary();
        return all.Count > 0 ? all : null;
    }

    /// <summary>Whether a version has a marked method that another lacks, or has with a lower number. The other may be null.</summary>
    public static bool HasMore(ClassShape version, ClassShape? other) => version.Conversions?.Any(one =>
        !one.Key.Contains(' ') && !(other?.Conversions?.TryGetValue(one.Key, out int known) == true && known >= one.Value)) == true;

    /// <summary>Whether Json.NET passes a stored name to code of a version.</summary>
    public static bool TakesOver(ClassShape version, string stored) => Has(version, Setter + stored) || Has(version, Callback);

    /// <summary>Whether a version begins to collect unknown members, which its grain may then convert.</summary>
    public static bool AddsExtensionData(ClassShape version, ClassShape before) =>
        Has(version, ExtensionData) && !Has(before, ExtensionData);

    private static bool Has(ClassShape version, string way) => version.Conversions?.ContainsKey(way) == true;
}
