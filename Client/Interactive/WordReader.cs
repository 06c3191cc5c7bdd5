using System.Globalization;
using System.Text;

namespace Quorleans.Client.Interactive;

/// <summary>
/// Reads one word by <see cref="CommandLineSplitter.Rules"/>. Quoting works as in a shell, except for JSON and Windows paths, whose
/// quotes and backslashes are data.
/// </summary>
/// <param name="line">The line.</param>
/// <param name="start">The position of the word's first character.</param>
internal sealed class WordReader(string line, int start)
{
    private readonly StringBuilder _text = new();
    private readonly int _start = start;
    private int _at = start;
    private int _openBrackets;
    private int _outerBracket;
    private bool _hasPlainText;
    private bool _hasOddQuotes;
    private bool _hasOddEscape;

    private bool IsAtEnd => _at == line.Length || char.IsWhiteSpace(line[_at]);

    private bool IsAtPathSeparator => line.AsSpan(_at) is ['\\', var next, ..] && (char.IsLetterOrDigit(next) || next == '_');

    private string Typed => line[_start.._at];

    /// <summary>Whether a character can have a special meaning outside of quotes.</summary>
    public static bool NeedsQuoting(char character) => char.IsWhiteSpace(character) || character is '\'' or '"' or '\\' or '#';

    /// <summary>Reads the word.</summary>
    /// <exception cref="FormatException">It is malformed.</exception>
    public Word Read()
    {
        if (JsonWord.Find(line.AsSpan(_start)) is { } json) return new Word(json, _start, json);
        while (!IsAtEnd)
        {
            if (IsAtPathSeparator) return ReadPath();
            if (line[_at] == '\\') ReadEscaped();
            else if (line[_at] is '\'' or '"') ReadQuoted();
            else ReadPlain();
        }

        // The quotes in --prefix="a" are the usual way to quote an option's value. Those in print("a") may be data.
        bool isOption = line.AsSpan(_start).StartsWith("--", StringComparison.Ordinal);
        bool mayHaveLostQuotes = _hasOddQuotes && _hasPlainText && !isOption;
        return new Word(_text.ToString(), _start, Typed) { IsAmbiguous = mayHaveLostQuotes || _hasOddEscape };
    }

    // A letter needs no escape, so this backslash is data. The word's other backslashes are data too, as in \\server\share.
    private Word ReadPath()
    {
        while (!IsAtEnd) _at++;
        if (Typed.Any(static character => char.IsWhiteSpace(character) || character is '\'' or '"'))
            throw new FormatException($"the word at column {_start + 1} mixes a path's backslashes with quoting; quote the whole word");
        return new Word(Typed, _start, Typed);
    }

    private void ReadPlain()
    {
        char character = line[_at];
        if (character is '{' or '[')
        {
            if (_openBrackets == 0) _outerBracket = _at;
            _openBrackets++;
        }
        else if (character is '}' or ']')
        {
            _openBrackets = Math.Max(0, _openBrackets - 1);
        }

        _hasPlainText = true;
        _text.Append(character);
        _at++;
    }

    private void ReadEscaped()
    {
        if (_at + 1 == line.Length) throw new FormatException(@"the line ends in a backslash; write \\ for one");
        char character = line[_at + 1];
        _hasOddEscape |= !NeedsQuoting(character);
        _text.Append(character);
        _at += 2;
    }

    private void ReadQuoted()
    {
        if (_openBrackets > 0 && JsonWord.BeginsString(line, _outerBracket, _at))
        {
            throw new FormatException(
                $"the word at column {_start + 1} is not valid JSON, and would lose its quotes; correct it, or quote the whole word");
        }

        int open = _at++;
        char quote = line[open];

        // "C:\temp" has a tab by the rules, but hardly by intent.
        _hasOddEscape |= line.AsSpan(open) is ['"', _, ':', '\\', not '\\', ..];
        while (_at < line.Length && line[_at] != quote)
        {
            bool isEscape = quote == '"' && line[_at] == '\\';
            _text.Append(isEscape ? ReadEscapeSequence() : line[_at++]);
        }

        if (_at == line.Length) throw new FormatException($"the {quote} at column {open + 1} is not closed");
        bool areNeeded = line[(open + 1).._at].Any(NeedsQuoting);
        _at++;
        _hasOddQuotes |= !areNeeded || !IsAtEnd;
    }

    private char ReadEscapeSequence()
    {
        ReadOnlySpan<char> rest = line.AsSpan(_at + 1);
        char character = rest switch
        {
            ['"' or '\\', ..] => rest[0],
            ['n', ..] => '\n',
            ['r', ..] => '\r',
            ['t', ..] => '\t',
            ['x', _, _, ..] when ParseAscii(rest[1..3]) is { } ascii => ascii,
            _ => throw new FormatException(
                $"""unknown escape at column {_at + 1}; double quotes allow \" \\ \n \r \t and \x00 to \x7f. """
                + "Single quotes keep all backslashes"),
        };
        _at += rest[0] == 'x' ? 4 : 2;
        return character;
    }

    private static char? ParseAscii(ReadOnlySpan<char> hex) =>
        byte.TryParse(hex, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out byte code) && code < 0x80 ? (char)code : null;
}
