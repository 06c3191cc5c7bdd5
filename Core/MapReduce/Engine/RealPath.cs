using System.ComponentModel;

namespace Quorleans.MapReduce.Engine;

/// <summary>Paths without links in them, so that two names of one folder are equal.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class RealPath
{
    private const int MostLinks = 40;

    /// <summary>Follows every link in a path. Parts that do not exist stay as they are.</summary>
    /// <param name="path">A file or folder; a relative path begins at the working directory.</param>
    /// <returns>The full path, without a separator at its end.</returns>
    public static string Of(string path)
    {
        string given = Path.GetFullPath(path);
        string root = Path.GetPathRoot(given)!;
        string real = root;
        int links = 0;
        Queue<string> segments = new(given[root.Length..].Split(Path.DirectorySeparatorChar, StringSplitOptions.RemoveEmptyEntries));
        while (segments.TryDequeue(out string? segment))
        {
            if (segment == "..")
            {
                real = Path.GetDirectoryName(real) ?? root;
                continue;
            }

            string next = Path.Combine(real, segment);
            if (LinkOf(next) is not { } target || ++links > MostLinks)
            {
                real = next;
                continue;
            }

            string full = Path.IsPathRooted(target) ? target : Path.Combine(real, target);
            string[] rest = [.. segments];
            segments = new(full[root.Length..].Split(Path.DirectorySeparatorChar, StringSplitOptions.RemoveEmptyEntries).Concat(rest).Where(static part => part != "."));
            real = root;
        }

        return real;
    }

    /// <summary>Whether a path is a folder itself, or lies anywhere below it. Both are results of <see cref="Of"/>.</summary>
    public static bool IsIn(string path, string folder) =>
        path == folder || folder == Path.GetPathRoot(path) || path.StartsWith(folder + Path.DirectorySeparatorChar, StringComparison.Ordinal);

    /// <summary>Whether a path leads to a pipe, a socket or a device, on systems that tell.</summary>
    public static bool IsPipeOrDevice(string path) => FileFacts.Find(path) is { Kind: FileKind.Pipe or FileKind.Device };

    private static string? LinkOf(string path)
    {
        try
        {
            return new FileInfo(path).LinkTarget;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }
}
