using System.Text;
using System.Text.Json;
using System.Text.RegularExpressions;

namespace Quorleans.Client.Interactive;

/// <summary>Tells the quotes of JSON from the quotes of a console line.</summary>
internal static partial class JsonWord
{
    private const string Quoted = """(?:"(?:[^"\\]|\\.)*"|'[^']*')""";
    private const int DepthMax = 1000;

    /// <summary>Returns the JSON object or array at the beginning of a text, if it is a whole word; otherwise null.</summary>
    public static string? Find(ReadOnlySpan<char> text)
    {
        if (text[0] is not ('{' or '[')) return null;
        byte[] bytes = new byte[Encoding.UTF8.GetByteCount(text)];
        Encoding.UTF8.GetBytes(text, bytes);
        Utf8JsonReader reader = new(bytes, new JsonReaderOptions { MaxDepth = DepthMax });
        try
        {
            reader.Read();
            reader.Skip();
        }
        catch (JsonException)
        {
            return null;
        }

        int length = Encoding.UTF8.GetCharCount(bytes, 0, (int)reader.BytesConsumed);
        bool endsWord = length == text.Length || char.IsWhiteSpace(text[length]);

        // JSON without strings has no quotes to lose. Its blanks separate words, because `put [ ]` names a key and a value.
        return endsWord && text[..length].Contains('"') ? text[..length].ToString() : null;
    }

    /// <summary>Whether a quote inside brackets stands where JSON has its strings, as in <c>{name:"Ann"}</c>.</summary>
    /// <param name="line">The line.</param>
    /// <param name="bracket">The position of the outermost open bracket.</param>
    /// <param name="quote">The position of the opening quote.</param>
    public static bool BeginsString(string line, int bracket, int quote) =>
        line[quote - 1] is '{' or '[' or ',' or ':'
        && !HashTag().IsMatch(line.AsSpan(bracket))
        && !ProtectedQuote().IsMatch(line.AsSpan(quote));

    // Keys such as {"Ann Lee"} and {user:"Ann Lee"}mail.
    [GeneratedRegex($$"""^\{(?:{{Quoted}}[\w/.-]*\}|[\w/:.-]+{{Quoted}}\}[\w/:.'"-])""")]
    private static partial Regex HashTag();

    // The user has already quoted the quotes of the JSON, as in ['"a"'].
    [GeneratedRegex("""^(?:'"|"\\")""")]
    private static partial Regex ProtectedQuote();
}
