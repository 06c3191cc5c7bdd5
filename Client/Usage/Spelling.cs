using System.Text;

namespace Quorleans.Client.Usage;

/// <summary>Finds the names that a mistyped word may mean.</summary>
internal static class Spelling
{
    private const int ShownCharsMax = 60;
    private const int LongWord = 6;
    private const int ShortestPrefix = 3;

    /// <summary>The names that need the fewest corrections, or else those that begin with the word. Case does not count.</summary>
    public static string[] Nearest(string word, IReadOnlyList<string> names)
    {
        int letters = word.TrimStart('-').Length;
        int editsMax = letters >= LongWord ? 2 : 1;
        for (int edits = 0; edits <= editsMax; edits++)
        {
            string[] near = [.. names.Where(name => IsWithin(word.ToUpperInvariant(), name.ToUpperInvariant(), edits))];
            if (near.Length > 0) return near;
        }

        return letters < ShortestPrefix ? [] : [.. names.Where(name => name.StartsWith(word, StringComparison.OrdinalIgnoreCase))];
    }

    /// <summary>The question for one name or several.</summary>
    public static string Suggest(IEnumerable<string> names) => $"Did you mean {string.Join(" or ", names)}?";

    /// <summary>Quotes a user's word for a message. It may be a large value, or have control characters.</summary>
    public static string Show(string word)
    {
        string shown = word.Length > ShownCharsMax ? $"{word[..ShownCharsMax]}…" : word;
        return $"'{TextEscaper.Escape(Encoding.UTF8.GetBytes(shown))}'";
    }

    // An edit inserts, removes or replaces a character, or swaps two neighbours.
    private static bool IsWithin(ReadOnlySpan<char> word, ReadOnlySpan<char> name, int edits)
    {
        int common = word.CommonPrefixLength(name);
        word = word[common..];
        name = name[common..];
        if (word.IsEmpty || name.IsEmpty) return word.Length + name.Length <= edits;
        if (edits == 0) return false;
        bool isSwapped = word is [var first, var second, ..] && name.StartsWith([second, first]);
        if (isSwapped && IsWithin(word[2..], name[2..], edits - 1)) return true;
        return IsWithin(word[1..], name[1..], edits - 1) || IsWithin(word[1..], name, edits - 1) || IsWithin(word, name[1..], edits - 1);
    }
}
