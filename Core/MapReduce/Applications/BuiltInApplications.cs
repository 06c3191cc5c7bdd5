using System.ComponentModel;

namespace Quorleans.MapReduce.Applications;

/// <summary>The built-in applications, by name.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class BuiltInApplications
{
    private static readonly SortedDictionary<string, Func<IMapReduceApplication>> ByName = new(StringComparer.Ordinal)
    {
        ["grep"] = static () => new Grep(),
        ["index"] = static () => new InvertedIndex(),
        ["sort"] = static () => new Sort(),
        ["wordcount"] = static () => new WordCount(),
    };

    /// <summary>Their names, sorted.</summary>
    public static IReadOnlyCollection<string> Names => ByName.Keys;

    /// <summary>Creates an application by name, or returns null if there is none.</summary>
    public static IMapReduceApplication? Find(string name) => ByName.TryGetValue(name, out Func<IMapReduceApplication>? make) ? make() : null;
}
