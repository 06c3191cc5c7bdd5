namespace Quorleans.Hosting;

/// <summary>The folder with the data directories of an application's nodes.</summary>
internal static class DataFolder
{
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
            Directory.CreateDirectory(path);
            File.WriteAllText(Path.Combine(path, ".gitignore"), "*\n");
        }
        catch (Exception cause) when (cause is IOException or UnauthorizedAccessException)
        {
            // The node opens its directory next, and reports the error with the remedy.
        }
    }
}
