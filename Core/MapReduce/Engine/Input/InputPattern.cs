namespace Quorleans.MapReduce.Engine;

/// <summary>Patterns for names: <c>*</c>, <c>?</c> and <c>[…]</c> in a name, <c>{a,b}</c> anywhere. A backslash escapes the next character.</summary>
internal static class InputPattern
{
    /// <summary>Whether a name contains a wildcard.</summary>
    public static bool IsPattern(string segment) => segment.AsSpan().ContainsAny('*', '?', '[');

    /// <summary>Writes out the alternatives in braces; a pair of braces without a comma is literal, as in a shell.</summary>
    public static IEnumerable<string> Alternatives(string pattern)
    {
        if (!TryFindBraces(pattern, out int open, out List<int> cuts))
        {
            yield return pattern;
            yield break;
        }

        string rest = pattern[(cuts[^1] + 1)..];
        for (int i = 0; i + 1 < cuts.Count; i++)
        {
            foreach (string alternative in Alternatives(string.Concat(pattern.AsSpan(0, open), pattern.AsSpan(cuts[i] + 1, cuts[i + 1] - cuts[i] - 1), rest))) yield return alternative;
        }
    }

    /// <summary>Whether a name matches a pattern without braces.</summary>
    public static bool Matches(ReadOnlySpan<char> pattern, ReadOnlySpan<char> name)
    {
        // After a star, remember this position. If the rest does not match, the star takes one more character.
        int p = 0, n = 0, star = -1, starName = 0;
        while (n < name.Length)
        {
            if (p < pattern.Length && pattern[p] == '*')
            {
                star = ++p;
                starName = n;
            }
            else if (p < pattern.Length && TryMatchOne(pattern, ref p, name[n]))
            {
                n++;
            }
            else if (star >= 0)
            {
                p = star;
                n = ++starName;
            }
            else
            {
                return false;
            }
        }

        return pattern[p..].TrimStart('*').IsEmpty;
    }

    private static bool TryMatchOne(ReadOnlySpan<char> pattern, ref int p, char c)
    {
        switch (pattern[p])
        {
            case '?':
                p++;
                return true;
            case '[' when TryMatchSet(pattern[p..], c, out int length) is { } isIn:
                if (isIn) p += length;
                return isIn;
            case '\\' when p + 1 < pattern.Length:
                if (pattern[p + 1] != c) return false;
                p += 2;
                return true;
            default:
                if (pattern[p] != c) return false;
                p++;
                return true;
        }
    }

    // Null: there is no closing bracket, so that the opening one is literal.
    private static bool? TryMatchSet(ReadOnlySpan<char> set, char c, out int length)
    {
        int at = 1;
        bool negated = at < set.Length && set[at] is '!' or '^';
        if (negated) at++;
        bool isIn = false;
        for (int first = at; at < set.Length; at++)
        {
            if (set[at] == ']' && at > first)
            {
                length = at + 1;
                return isIn != negated;
            }

            if (at + 2 < set.Length && set[at + 1] == '-' && set[at + 2] != ']')
            {
                isIn |= c >= set[at] && c <= set[at + 2];
                at += 2;
            }
            else
            {
                isIn |= c == set[at];
            }
        }

        length = 0;
        return null;
    }

    // The first pair of braces with a comma at its own level; the cuts are its opening brace, its commas and its closing brace.
    private static bool TryFindBraces(string pattern, out int open, out List<int> cuts)
    {
        cuts = [];
        for (open = 0; open < pattern.Length; open++)
        {
            if (pattern[open] == '\\') open++;
            else if (pattern[open] == '{' && TryFindCuts(pattern, open, cuts)) return true;
        }

        return false;
    }

    private static bool TryFindCuts(string pattern, int open, List<int> cuts)
    {
        cuts.Clear();
        cuts.Add(open);
        int depth = 0;
        for (int at = open; at < pattern.Length; at++)
        {
            switch (pattern[at])
            {
                case '\\':
                    at++;
                    break;
                case '{':
                    depth++;
                    break;
                case ',' when depth == 1:
                    cuts.Add(at);
                    break;
                case '}' when --depth == 0:
                    cuts.Add(at);
                    return cuts.Count > 2;
                default:
                    break;
            }
        }

        return false;
    }
}
