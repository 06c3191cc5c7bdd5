using System.Text.RegularExpressions;
using Token = Quorleans.Sql.SqlText.Token;

namespace Quorleans.Sql;

/// <summary>Lets the engine plan a PIVOT that has no IN list.</summary>
/// <remarks>
/// The data decides the columns of such a PIVOT, so it has no plan before it runs. A copy with <c>IN (NULL)</c> has one, with the same
/// expressions but without those columns.
/// </remarks>
internal sealed partial class OpenPivots(SqlText text)
{
    private readonly (Token First, Token Last)[] _expressions = [.. text.FindOpenPivots()];
    private readonly Dictionary<Token, string> _omitted = [];

    public bool Exist => _expressions.Length > 0;

    /// <summary>Whether a column was replaced with NULL. The expressions that use it are then not checked.</summary>
    public bool HasOmissions => _omitted.Count > 0;

    /// <summary>A token in the statement that is planned.</summary>
    public string Write(Token token, string sql) => (_expressions.Any(one => one.First == token) ? " (" : "")
        + _omitted.GetValueOrDefault(token, sql) + (_expressions.Any(one => one.Last == token) ? ") in (null) " : "");

    /// <summary>Replaces a column that the engine has not found with NULL.</summary>
    /// <returns>Whether the statement has changed.</returns>
    public bool TryOmit(string error)
    {
        if (MissingColumn().Match(error) is not { Success: true, Groups: [_, { Value: var name }] }) return false;
        (Token[] tokens, int before) = (Array.FindAll(text.Tokens, static token => !token.IsSpace), _omitted.Count);
        for (int i = 1; i < tokens.Length; i++)
        {
            if (text.Words[i - 1] == "AS" || tokens[i].Written.Trim('"') != name) continue;
            _omitted[tokens[i]] = " coalesce(null, null) ";
            if (i > 1 && tokens[i - 1].Written == ".") _omitted[tokens[i - 1]] = _omitted[tokens[i - 2]] = "";
        }

        return _omitted.Count > before;
    }

    [GeneratedRegex("(?:Referenced column|column named) \"([^\"]*)\"")]
    private static partial Regex MissingColumn();
}
