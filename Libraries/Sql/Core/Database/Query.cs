using System.Data.Common;
using System.Text.Json;
using System.Text.RegularExpressions;
using DuckDB.NET.Data;

namespace Quorleans.Sql;

/// <summary>One statement that only reads, as the engine's parser sees it.</summary>
internal sealed partial class Query
{
    private const int MaxDepth = 4_000;
    private readonly HashSet<string> _tables = [], _alone = [], _rows = new(StringComparer.OrdinalIgnoreCase);
    private readonly ColumnUse _use = new();
    private bool _needsAllTables;

    private Query(string text) => Text = text;

    public string Text { get; }

    /// <summary>The names that may be grain types; null if the query lists tables, or computes their names.</summary>
    public IReadOnlyCollection<string>? Tables => _needsAllTables ? null : _tables;

    /// <summary>Returns null for a text without a statement.</summary>
    /// <exception cref="FormatException">The text is not one query.</exception>
    public static async Task<Query?> ParseAsync(string text, CancellationToken cancellationToken)
    {
        using DuckDBConnection parser = Engine.Open(":memory:", new GrainDatabaseOptions(), isReadOnly: false);
        return await ParseAsync(text, parser, cancellationToken);
    }

    /// <summary>Parses with an engine that is open already. Starting one takes longer than most queries.</summary>
    public static async Task<Query?> ParseAsync(string text, DbConnection parser, CancellationToken cancellationToken)
    {
        object? json = await parser.RunAsync($"select json_serialize_sql({Engine.Text(text)})::varchar", cancellationToken);
        using JsonDocument tree = ParseTree((string)json!);
        if (tree.RootElement.TryGetProperty("error_message", out JsonElement error))
        {
            if (!tree.RootElement.GetProperty("error_type").ValueEquals("parser"))
                throw new FormatException("only a query can run, such as SELECT, DESCRIBE, SUMMARIZE, or PIVOT with IN");
            string word = error.GetString()!.Split('"') is [_, var near, _] ? near : "";
            object? isKeyword = await parser.RunAsync(
                $"select count(*) > 0 from duckdb_keywords() where keyword_name = lower({Engine.Text(word)})", cancellationToken);
            throw new FormatException($"{error}{(isKeyword is true ? $"; as a name, this keyword needs double quotes: \"{word}\"" : "")}");
        }

        JsonElement statements = tree.RootElement.GetProperty("statements");
        if (statements.GetArrayLength() > 1) throw new FormatException("give one query, or send several to standard input");
        Query query = new(text);
        query.Visit(statements);

        // A table's name alone is its whole row.
        query._use.IsAll |= query._rows.Overlaps(query._alone);
        return statements.GetArrayLength() == 0 ? null : query;
    }

    /// <summary>Reads the engine's JSON of a statement or a plan, which has Infinity and NaN without quotes.</summary>
    public static JsonDocument ParseTree(string json) => JsonDocument.Parse(
        NotFinite().Replace(json, static match => match.Groups[1].Success ? match.Value : "null"),
        new JsonDocumentOptions { MaxDepth = MaxDepth });

    /// <summary>The warnings about the tables and columns that it may use.</summary>
    public IEnumerable<string> WarningsOf(GrainDatabase database) =>
        from table in database.Tables
        where _needsAllTables || _tables.Contains(table.Name, StringComparer.OrdinalIgnoreCase)
        from text in table.FindWarnings(_use)
        select text;

    [GeneratedRegex("""("(?>[^"\\]+|\\.)*")|-?(?:NaN|Infinity)""")]
    private static partial Regex NotFinite();

    private void Visit(JsonElement node)
    {
        if (node.ValueKind == JsonValueKind.String) _use.Named.Add(node.GetString()!);
        if (node.ValueKind == JsonValueKind.Array)
            foreach (JsonElement item in node.EnumerateArray()) Visit(item);
        if (node.ValueKind != JsonValueKind.Object) return;
        (string kind, string table) = (TextOf("type"), TextOf("table_name"));
        if (kind == "BASE_TABLE") _tables.Add(table);
        if (kind == "BASE_TABLE") _rows.Add(TextOf("alias") is [_, ..] alias ? alias : table);
        if (kind == "COLUMN_REF" && node.GetProperty("column_names") is var names && names.GetArrayLength() == 1) _alone.Add($"{names[0]}");
        if (node.TryGetProperty("select_list", out JsonElement selected))
        {
            foreach (JsonElement item in selected.EnumerateArray())
                if (item.TryGetProperty("column_names", out JsonElement path)) _use.Selected.Add($"{path.EnumerateArray().Last()}");
        }

        _use.IsAll |= kind is "STAR" or "POSITIONAL_REFERENCE";
        _needsAllTables |= (kind == "SHOW_REF" && TextOf("show_type") is not ("DESCRIBE" or "SUMMARY"))
            || TextOf("function_name") is "query" or "query_table"
            || Array.Exists([table, TextOf("schema_name"), TextOf("function_name")], IsOfCatalog);
        foreach (JsonProperty member in node.EnumerateObject()) Visit(member.Value);

        string TextOf(string name) =>
            node.TryGetProperty(name, out JsonElement value) && value.ValueKind == JsonValueKind.String ? value.GetString()! : "";

        static bool IsOfCatalog(string name) =>
            name.ToUpperInvariant().Split('_') is ["DUCKDB" or "PRAGMA" or "SQLITE" or "PG" or "INFORMATION", _, ..];
    }
}
