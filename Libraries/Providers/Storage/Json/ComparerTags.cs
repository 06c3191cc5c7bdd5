namespace Quorleans.Providers.Storage.Json;

/// <summary>Names the comparer of a set or dictionary of strings in its id: <c>"$id":"3 OrdinalIgnoreCase"</c>.</summary>
/// <remarks>Orleans' serializer accepts any text as an id, but would take a further property of a dictionary for an entry.</remarks>
internal static class ComparerTags
{
    // The texts are stored and never change.
    private static readonly (string Tag, StringComparer? Comparer)[] Known =
    [
        (" Default", null),
        (" Ordinal", StringComparer.Ordinal),
        (" OrdinalIgnoreCase", StringComparer.OrdinalIgnoreCase),
        (" InvariantCulture", StringComparer.InvariantCulture),
        (" InvariantCultureIgnoreCase", StringComparer.InvariantCultureIgnoreCase),
    ];

    /// <summary>The suffix for a comparer; empty if it has no name.</summary>
    /// <param name="comparer">The comparer; null for the default one.</param>
    public static string Of(object? comparer)
    {
        foreach ((string tag, StringComparer? known) in Known)
            if (Equals(known, comparer)) return tag;
        return "";
    }

    /// <summary>Reads the suffix of an id.</summary>
    /// <param name="id">The id, or null.</param>
    /// <param name="comparer">The comparer; null for the default one.</param>
    /// <returns>Whether the id names a comparer.</returns>
    public static bool TryParse(string? id, out object? comparer)
    {
        comparer = null;
        foreach ((string tag, StringComparer? known) in Known)
        {
            if (id?.EndsWith(tag, StringComparison.Ordinal) != true) continue;
            comparer = known;
            return true;
        }

        return false;
    }
}
