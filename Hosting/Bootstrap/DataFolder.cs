namespace Quorleans.Hosting;

/// <summary>The folder with the data directories of an application's nodes.</summary>
internal static class DataFolder
{
    /// <summary>Refuses the folder of a single node in the place of its parent. A new, empty store would begin inside it.</summary>
    /// <param name="path">The folder.</param>
    /// <exception cref="ClusterException">It is the folder of a node.</exception>
    public static void RefuseNodeFolder(string path)
    {
        // Earlier programs have created stores inside such folders, and those must still open.
        if (!IsNodeFolder(path) || Directory.EnumerateDirectories(path).Any(IsNodeFolder)) return;
        string folder = Path.TrimEndingDirectorySeparator(Path.GetFullPath(path));
        throw new ClusterException(ClusterError.DataDirectory, $"The data directory '{folder}' is the folder of a single node, so this "
            + $"process would begin without that data. Name its parent, '{Path.GetDirectoryName(folder)}'.");

        static bool IsNodeFolder(string folder) => File.Exists(Path.Combine(folder, Raft.Storage.NodeIdentity.FileName));
    }

    /// <summary>
    /// Creates the folder if it does not exist, with a file that hides its content from Git. Most projects ignore <c>*.log</c>, so that a repository would have a node's identity without its
    /// log.
    /// </summary>
    /// <param name="path">The folder.</param>
    public static void Create(string path)
    {
        try
        {
            if (Directory.Exists(path)) return;
            PrivateFiles.CreateFolder(path);
            PrivateFiles.Write(Path.Combine(path, ".gitignore"), "*\n"u8);
        }
        catch (Exception cause) when (cause is IOException or UnauthorizedAccessException)
        {
            // The node opens its directory next, and reports the error with the remedy.
        }
    }
}
