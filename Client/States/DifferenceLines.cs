using System.Text;
using Quorleans.Hosting.Browsing;
using Quorleans.Providers.States;

namespace Quorleans.Client.States;

/// <summary>Prints a changed value as a line with a minus and a line with a plus.</summary>
internal static class DifferenceLines
{
    private const int FewestBytes = 30, Context = 10;

    /// <summary>The lines, with values that are shortened to fit a width.</summary>
    public static IEnumerable<string> Of(StateDifference difference, int columns)
    {
        string path = difference.Path.Length == 0 ? "" : $"{Show.Json(Encoding.UTF8.GetBytes(difference.Path), columns)}: ";
        int room = Math.Max(FewestBytes, columns - path.Length - "- ……".Length);

        // Two long values must not look equal.
        int common = difference.Before.AsSpan().CommonPrefixLength(difference.After);
        int start = Encoding.UTF8.GetByteCount(difference.Before.AsSpan(0, common)) > room - Context ? Math.Max(0, common - Context) : 0;
        if (start > 0 && char.IsLowSurrogate(difference.Before![start])) start++;
        string cut = start > 0 ? "…" : "";
        if (difference.Before is { } old) yield return $"- {path}{cut}{Show.Preview(old[start..], room)}";
        if (difference.After is { } added) yield return $"+ {path}{cut}{Show.Preview(added[start..], room)}";
    }
}
