using System.Diagnostics.CodeAnalysis;
using System.Text;

namespace Quorleans.Client.Interactive;

/// <summary>Splits a line of the console at blanks. A word that begins with # ends the line.</summary>
internal static class CommandLineSplitter
{
    /// <summary>The rules of <see cref="WordReader"/>, for users.</summary>
    public const string Rules = """
        Blanks separate words, and # begins a comment.
          'two words'      Single quotes keep all characters.
          "it's\n"         Double quotes allow \" \\ \n \r \t and \xNN.
          two\ words       A backslash escapes a blank or a punctuation mark.
          {"name": "Ann"}  A JSON object or array stays as typed.
          C:\temp\new      A word with \ before a letter, digit or _ stays as typed.
          put k -- --x     Words after -- are never options.
        """;

    /// <summary>Splits a line into the values of its words.</summary>
    /// <returns>Whether it is well-formed; <paramref name="problem"/> explains the error.</returns>
    public static bool TrySplit(string line, out IReadOnlyList<string> words, [NotNullWhen(false)] out string? problem)
    {
        bool isWellFormed = TryRead(line, out List<Word> read, out problem);
        words = read.ConvertAll(static word => word.Text);
        return isWellFormed;
    }

    /// <summary>Splits a line, and tells how each word was typed.</summary>
    /// <returns>Whether it is well-formed; <paramref name="problem"/> explains the error.</returns>
    public static bool TryRead(string line, out List<Word> words, [NotNullWhen(false)] out string? problem)
    {
        words = [];
        problem = null;
        try
        {
            int at = SkipBlanks(line, 0);
            for (; at < line.Length && line[at] != '#'; at = SkipBlanks(line, words[^1].End))
                words.Add(new WordReader(line, at).Read());

            // A file whose lines end in CR alone arrives as one line, and its first comment would hide all further commands.
            if (line.AsSpan(at).TrimEnd().Contains('\r')) problem = "a comment has a carriage return in it; end lines with LF or CRLF";
            return problem is null;
        }
        catch (FormatException e)
        {
            problem = e.Message;
            return false;
        }
    }

    /// <summary>Escapes a text so that it is read as one word, to which the user can add characters.</summary>
    public static string Escape(string text)
    {
        StringBuilder typed = new();
        foreach (char character in text)
        {
            if (WordReader.NeedsQuoting(character)) typed.Append('\\');
            typed.Append(character);
        }

        return typed.ToString();
    }

    private static int SkipBlanks(string line, int at)
    {
        while (at < line.Length && char.IsWhiteSpace(line[at])) at++;
        return at;
    }
}
