using System.Text;
using System.Text.RegularExpressions;

namespace Quorleans.Sql;

/// <summary>A statement as a row of tokens, whose texts in quotes and parameters can be replaced.</summary>
internal sealed partial class SqlText(string sql)
{
    /// <summary>The tokens, which together are the whole text.</summary>
    public Token[] Tokens { get; } = [.. TokenPattern().Matches(sql).Select(static match => new Token(match.Value))];

    /// <summary>The tokens without white space, comments and quotes, in upper case.</summary>
    public string[] Words => field ??=
        [.. Tokens.Where(static token => !token.IsSpace).Select(static token => token.Written.Trim('"', '\'').ToUpperInvariant())];

    /// <summary>The position of the semicolon that ends the first statement, or null.</summary>
    public static int? FindEnd(string sql) => TokenPattern().Matches(sql).FirstOrDefault(static token => token.Value == ";")?.Index;

    /// <summary>The statements of a text; the text itself if it has none.</summary>
    public static IEnumerable<string> Split(string sql)
    {
        (List<string> all, string rest) = ([], sql);
        for (; FindEnd(rest) is { } end; rest = rest[(end + 1)..]) all.Add(rest[..end]);
        return all.Append(rest).Where(static one => new SqlText(one).Words.Length > 0).DefaultIfEmpty(sql);
    }

    /// <summary>Whether a name occurs in it.</summary>
    public bool Names(string name) => Words.Contains(name.ToUpperInvariant());

    /// <summary>Joins the tokens in some form, and notes their positions in the result.</summary>
    public string Join(Func<Token, string> form)
    {
        (StringBuilder text, int bytes) = (new(), 0);
        foreach (Token token in Tokens)
        {
            string part = token.Alias is { } alias ? $"{form(token)} as {Engine.Name(alias)} " : form(token);
            text.Append(part);
            token.End = bytes += Encoding.UTF8.GetByteCount(part);
        }

        return text.ToString();
    }

    /// <summary>The token at a byte of the last <see cref="Join"/>, or null.</summary>
    public Token? At(long? position) => position is null ? null : Array.Find(Tokens, token => token.End > position);

    /// <summary>The first and the last token of each expression after the ON of a PIVOT that has no IN.</summary>
    public IEnumerable<(Token First, Token Last)> FindOpenPivots()
    {
        Token[] tokens = Array.FindAll(Tokens, static token => !token.IsSpace);
        string[] words = [.. tokens.Select(static token => token.Written.ToUpperInvariant()), ")"];
        foreach (int start in Enumerable.Range(0, tokens.Length).Where(i => words[i] is "PIVOT" or "PIVOT_WIDER"))
        {
            (int first, bool isOpen) = (0, false);
            for (int i = start + 1, depth = 0; i < words.Length; i++)
            {
                bool isEnd = depth == 0 && words[i] is ")" or ";" or "USING" or "GROUP" or "ORDER" or "LIMIT";
                if (isOpen && i > first && (isEnd || (depth == 0 && words[i] == ","))) yield return (tokens[first], tokens[i - 1]);
                if (isEnd) break;
                if (depth == 0 && words[i] is "ON" or "," or "IN") (first, isOpen) = (i + 1, words[i] != "IN");
                depth += words[i] is "(" or "[" or "{" ? 1 : words[i] is ")" or "]" or "}" ? -1 : 0;
            }
        }
    }

    // Texts, names in quotes and comments, also unfinished and nested ones; then parameters, words, and single signs.
    [GeneratedRegex("""
        (?sx) [eE]'(?>[^'\\]+|\\.|'')*'? | '(?>[^']+|'')*'? | "(?>[^"]+|"")*"? | --[^\r\n]*
        | /\*(?>/\*(?<open>)|\*/(?<-open>)|(?!\*/).)*(?:\*/|\z) | (?<tag>\$(?![0-9])\w*\$).*?(?:\k<tag>|\z)
        | [$@]\w+ | \?[0-9]* | [\w\p{Cs}][\w\p{Cs}$]* | \s+ | :: | .
        """)]
    private static partial Regex TokenPattern();

    /// <summary>A part of a statement.</summary>
    internal sealed class Token(string written)
    {
        public string Written => written;

        public bool IsSpace => char.IsWhiteSpace(written[0]) || written is ['-', '-', ..] or ['/', '*', ..];

        /// <summary>The byte after it.</summary>
        public int End { get; set; }

        /// <summary>The parameter that it stands for, or null.</summary>
        public Argument? Argument { get; set; }

        /// <summary>The SQL that takes its place, or null.</summary>
        public string? Replacement { get; set; }

        /// <summary>The name to give the column that ends with it, or null.</summary>
        public string? Alias { get; set; }
    }
}
