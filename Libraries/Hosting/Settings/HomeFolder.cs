using System.ComponentModel;

namespace Quorleans.Hosting;

/// <summary>Expands <c>~</c> at the beginning of a path. Shells do not expand it in configuration files and in <c>--data=~/kv</c>.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class HomeFolder
{
    /// <summary>The full path.</summary>
    /// <param name="path">The path.</param>
    /// <param name="folder">The base of relative paths.</param>
    /// <exception cref="ClusterException">The path begins with another user's home folder, or this user has none.</exception>
    public static string Expand(string path, string folder)
    {
        ArgumentNullException.ThrowIfNull(path);
        string literal = Path.GetFullPath(Path.Combine(folder, path));
        // Versions that did not know "~" made a folder of that name, and its data must still be found.
        if (!path.StartsWith('~') || Directory.Exists(literal)) return literal;
        if (path.Length > 1 && path[1] != '/' && path[1] != Path.DirectorySeparatorChar)
            throw new ClusterException(ClusterError.Configuration, $"The path '{path}' begins with '~', but not with '~/'. Write the whole path, or './{path}' for a folder of that name.");
        string home = Environment.GetFolderPath(Environment.SpecialFolder.UserProfile);
        return home.Length > 0
            ? Path.GetFullPath(Path.Combine(home, path[Math.Min(2, path.Length)..]))
            : throw new ClusterException(ClusterError.Configuration, $"The path '{path}' begins with '~', but this user has no home folder. Write the whole path.");
    }
}
