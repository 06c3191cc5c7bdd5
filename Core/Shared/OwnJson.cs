using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace Quorleans;

/// <summary>
/// The options for the product's own JSON. .NET's defaults fail in an application that has turned off JSON by reflection.
/// </summary>
internal static class OwnJson
{
    /// <summary>Names as in the code.</summary>
    public static JsonSerializerOptions Plain { get; } = new() { TypeInfoResolver = new DefaultJsonTypeInfoResolver() };

    /// <summary>Names in camel case.</summary>
    public static JsonSerializerOptions Web { get; } = new(JsonSerializerDefaults.Web) { TypeInfoResolver = Plain.TypeInfoResolver };
}
