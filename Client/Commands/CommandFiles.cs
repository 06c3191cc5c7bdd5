using Quorleans.Hosting;
using Quorleans.MapReduce.Engine;

namespace Quorleans.Client.Commands;

/// <summary>Files that commands read and write; <c>-</c> is standard input or output.</summary>
internal static class CommandFiles
{
    /// <summary>Opens a file for reading.</summary>
    /// <exception cref="ClientException">It cannot be read, or standard input is the script that runs.</exception>
    public static Stream OpenRead(ClientContext context, string path)
    {
        RequireName(path);
        if (path == "-") return context.OpenInput();
        FileStream Open() => Explain(path, "read", () => File.OpenRead(path));
        return RealPath.IsPipeOrDevice(path) ? context.OpenInput(Open, isTerminal: path.StartsWith("/dev/", StringComparison.Ordinal)) : Open();
    }

    /// <summary>Reads all of a file, up to a limit.</summary>
    /// <exception cref="ClientException">It cannot be read, or is longer.</exception>
    public static async Task<byte[]> ReadAsync(ClientContext context, string path, int mostBytes, CancellationToken cancellationToken)
    {
        await using Stream file = OpenRead(context, path);
        byte[] buffer = new byte[mostBytes + 1];
        int length = await file.ReadAtLeastAsync(buffer, buffer.Length, throwOnEndOfStream: false, cancellationToken);
        return length <= mostBytes ? buffer[..length] : throw ClientException.Usage($"{(path == "-" ? "standard input" : path)} has more than {mostBytes} bytes; a value has at most that many");
    }

    /// <summary>
    /// Writes a file under another name first and renames it, so that a file of this name is always complete. Content and name are
    /// durable when the method returns.
    /// </summary>
    /// <param name="context">Has standard output.</param>
    /// <param name="path">The file, or <c>-</c>.</param>
    /// <param name="overwrite">Whether a file of this name may be replaced.</param>
    /// <param name="write">Writes its content.</param>
    /// <param name="folderAdvice">The end of the error message if the path is a folder.</param>
    /// <exception cref="ClientException">The file already exists, or cannot be written.</exception>
    public static async Task WriteAsync(
        ClientContext context, string path, bool overwrite, Func<Stream, Task> write, string folderAdvice = "")
    {
        RequireName(path);
        if (path == "-")
        {
            await write(context.Output.Raw);
            await context.Output.Raw.FlushAsync();
            return;
        }

        if (RealPath.IsPipeOrDevice(path)) throw ClientException.Usage($"{path} is a pipe, a socket or a device, which a file would replace; write to standard output instead: - > {path}");
        if (Directory.Exists(path)) throw ClientException.Usage($"{path} is a folder; name a file in it{folderAdvice}");
        if (!overwrite && File.Exists(path)) throw ClientException.Usage($"{path} already exists; --overwrite replaces it");
        if (Path.GetDirectoryName(path) is { Length: > 0 } folder && !Directory.Exists(folder))
            throw ClientException.Usage($"{path} cannot be written: there is no folder {folder}; create it, or name another one");
        DurableFile file = Explain(path, "written", () => DurableFile.Begin(path));
        try
        {
            await file.WriteAsync(write, overwrite, context.SyncName);
        }
        catch (IOException e)
        {
            throw new ClientException($"{path} cannot be written: {e.Message}", e);
        }
    }

    /// <summary>Refuses an empty path, which usually comes from a shell variable that is not set.</summary>
    /// <returns>The path.</returns>
    /// <exception cref="ClientException">It is empty.</exception>
    public static string RequireName(string path) =>
        path.Length > 0 ? path : throw ClientException.Usage("the path is empty; if it comes from a variable, check that this is set");

    private static T Explain<T>(string path, string what, Func<T> open)
    {
        try
        {
            return open();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ArgumentException or NotSupportedException)
        {
            throw ClientException.Usage($"{path} cannot be {what}: {e.Message}");
        }
    }
}
