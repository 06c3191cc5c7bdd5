using System.ComponentModel;

namespace Quorleans.Hosting;

/// <summary>Finds the most likely correction of a misspelt name.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class NearestName
{
    /// <summary>The nearest of several names, ignoring case: at most a third of the letters differ.</summary>
    /// <param name="wrong">The unknown name.</param>
    /// <param name="names">The names there are.</param>
    /// <returns>The most similar name; null if none is similar.</returns>
    public static string? Find(string wrong, IEnumerable<string> names)
    {
        ArgumentNullException.ThrowIfNull(wrong);
        ArgumentNullException.ThrowIfNull(names);
        (string? nearest, int least) = (null, int.MaxValue);
        foreach (string name in names)
        {
            int distance = Distance(wrong.ToUpperInvariant(), name.ToUpperInvariant());
            if (distance < least && distance <= Math.Max(1, Math.Max(wrong.Length, name.Length) / 3)) (nearest, least) = (name, distance);
        }

        return nearest;
    }

    /// <summary>Ends a message about an unknown name: <c>; did you mean X?</c>, or else the names there are.</summary>
    /// <param name="wrong">The unknown name.</param>
    /// <param name="names">The names there are.</param>
    public static string Suggest(string wrong, IReadOnlyCollection<string> names) =>
        Find(wrong, names) is { } nearest ? $"did you mean {nearest}?" : $"there are {string.Join(", ", names)}.";

    // Levenshtein's distance, where two neighbours that changed places count once.
    private static int Distance(string a, string b)
    {
        int[,] distance = new int[a.Length + 1, b.Length + 1];
        for (int i = 0; i <= a.Length; i++) distance[i, 0] = i;
        for (int j = 0; j <= b.Length; j++) distance[0, j] = j;
        for (int i = 1; i <= a.Length; i++)
        {
            for (int j = 1; j <= b.Length; j++)
            {
                int replaced = distance[i - 1, j - 1] + (a[i - 1] == b[j - 1] ? 0 : 1);
                distance[i, j] = Math.Min(replaced, 1 + Math.Min(distance[i - 1, j], distance[i, j - 1]));
                if (i > 1 && j > 1 && a[i - 1] == b[j - 2] && a[i - 2] == b[j - 1]) distance[i, j] = Math.Min(distance[i, j], distance[i - 2, j - 2] + 1);
            }
        }

        return distance[a.Length, b.Length];
    }
}
