using System.Data.Common;
using System.Text.Json;
using System.Text.RegularExpressions;

namespace Quorleans.Sql;

/// <summary>
/// Finds the rounding that the engine adds to a query. If the common type of two decimals needs more than 38 digits, it shortens the
/// fraction. Every sum has 38 digits.
/// </summary>
internal static partial class HiddenRounding
{
    private const int MaxDigits = 38;

    /// <summary>The digits after the point before and after such a rounding; null if there is none.</summary>
    public static async Task<(int From, int To)?> FindAsync(DbConnection connection, Query query, CancellationToken cancellationToken)
    {
        object? json = await connection.RunAsync($"select json_serialize_plan({Engine.Text(query.Text)})::varchar", cancellationToken);
        using JsonDocument plan = Query.ParseTree((string)json!);

        // The plan does not tell the user's own casts from the engine's.
        string[] written = [.. WidestType().Matches(query.Text).Select(static type => type.Groups[1].Success ? type.Groups[1].Value : "0")];
        foreach (JsonElement cast in ObjectsOf(plan.RootElement, "expression_class", "BOUND_CAST"))
        {
            (int Width, int Scale)[] before = DecimalsOf(cast.GetProperty("child")), after = DecimalsOf(cast);
            if (before.Length != after.Length) continue;
            foreach (((_, int longer), (int width, int scale)) in before.Zip(after))
                if (width == MaxDigits && scale < longer && !written.Contains($"{scale}")) return (longer, scale);
        }

        return null;
    }

    [GeneratedRegex(@"(?i)\b(?:decimal|dec|numeric)\s*\(\s*38\s*(?:,\s*([0-9]+)\s*)?\)")]
    private static partial Regex WidestType();

    private static (int Width, int Scale)[] DecimalsOf(JsonElement expression)
    {
        bool hasType = expression.TryGetProperty("return_type", out JsonElement type)
            || (expression.TryGetProperty("value", out JsonElement constant) && constant.TryGetProperty("type", out type));
        return hasType ? [.. ObjectsOf(type, "type", "DECIMAL_TYPE_INFO").Select(static one => (Of(one, "width"), Of(one, "scale")))] : [];

        static int Of(JsonElement info, string name) => info.TryGetProperty(name, out JsonElement number) ? number.GetInt32() : 0;
    }

    private static IEnumerable<JsonElement> ObjectsOf(JsonElement root, string member, string text)
    {
        for (Queue<JsonElement> open = new([root]); open.TryDequeue(out JsonElement node);)
        {
            if (node.ValueKind == JsonValueKind.Array)
                foreach (JsonElement item in node.EnumerateArray()) open.Enqueue(item);
            if (node.ValueKind != JsonValueKind.Object) continue;
            foreach (JsonProperty part in node.EnumerateObject())
            {
                if (part.NameEquals(member) && part.Value.ValueKind == JsonValueKind.String && part.Value.ValueEquals(text))
                    yield return node;
                open.Enqueue(part.Value);
            }
        }
    }
}
