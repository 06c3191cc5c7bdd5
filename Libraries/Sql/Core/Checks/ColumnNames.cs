using System.Data.Common;
using System.Text.Json;
using Token = Quorleans.Sql.SqlText.Token;

namespace Quorleans.Sql;

/// <summary>Keeps the names of a statement's columns when its constants and parameters are replaced.</summary>
/// <remarks>The engine names a column without an alias after its expression, so the name would change with a parameter's value.</remarks>
internal static class ColumnNames
{
    /// <summary>Gives each changed column without an alias the name that it has as written.</summary>
    /// <returns>Whether it has named a further column.</returns>
    public static bool Keep(SqlText text, DbConnection parser)
    {
        bool isChanged = false;
        foreach ((Token first, Token last) in FindSelected(text).Where(static item => item.Last.Alias is null))
        {
            Token[] item = text.Tokens[Array.IndexOf(text.Tokens, first)..(Array.IndexOf(text.Tokens, last) + 1)];
            if (item.Any(static token => token.Replacement is not null || token.Argument is not null)) last.Alias = NameOf(item, parser);
            isChanged |= last.Alias is not null;
        }

        return isChanged;
    }

    private static bool HasPosition(Token token) => token is { Argument: not null, Written: "?" or [_, >= '0' and <= '9', ..] };

    private static string AsWritten(Token token) =>
        token.Argument is { Name: var name } ? $" ${(HasPosition(token) ? name[1..] : name)} " : token.Written;

    private static string? NameOf(Token[] item, DbConnection parser)
    {
        string parse = $"json_serialize_sql({Engine.Text($"select {string.Concat(item.Select(AsWritten))}")})";
        using JsonDocument tree = Query.ParseTree((string)parser.Run($"select {parse}::varchar")!);
        PlanNode column = new PlanNode(tree.RootElement)["statements"].Items.FirstOrDefault()["node"]["select_list"].Items.FirstOrDefault();

        // A star stands for several columns, which have their own names.
        if (!column.Exists || column["alias"].Text != "" || column.Has("class", "STAR")) return null;
        try
        {
            return ((string)parser.Run($"select json_deserialize_sql({parse})")!)["SELECT ".Length..];
        }
        catch (DbException)
        {
            // The engine cannot read its own JSON of an infinite constant. The statement itself is right.
            return null;
        }
    }

    // The first and the last token of each item in the lists after SELECT.
    private static IEnumerable<(Token First, Token Last)> FindSelected(SqlText text)
    {
        Token[] tokens = Array.FindAll(text.Tokens, static token => !token.IsSpace);
        string[] words = [.. tokens.Select(static token => token.Written.ToUpperInvariant()), ";"];
        foreach (int select in Enumerable.Range(0, tokens.Length).Where(i => words[i] == "SELECT" && (i == 0 || words[i - 1] != ".")))
        {
            int first = select + (words[select + 1] is "DISTINCT" or "ALL" ? 2 : 1);
            for (int i = first, depth = 0; i < words.Length; i++)
            {
                if (depth == 0 && (words[i] == "," || EndsList(words[i - 1], words[i])))
                {
                    if (i > first) yield return (tokens[first], tokens[i - 1]);
                    if (words[i] != ",") break;
                    first = i + 1;
                }

                depth += words[i] is "(" or "[" or "{" ? 1 : words[i] is ")" or "]" or "}" ? -1 : 0;
            }
        }
    }

    private static bool EndsList(string before, string word) => before is not ("." or "AS" or "DISTINCT" or "WITHIN")
        && word is ")" or ";" or "FROM" or "WHERE" or "GROUP" or "HAVING" or "WINDOW" or "QUALIFY" or "USING" or "ORDER" or "LIMIT"
            or "OFFSET" or "FETCH" or "UNION" or "EXCEPT" or "INTERSECT";
}
