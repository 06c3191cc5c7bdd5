using System.Globalization;

namespace Quorleans.MapReduce.Engine;

/// <summary>Inputs that can be read only once: standard input, named pipes, and files of the system, whose sizes are wrong.</summary>
internal static class InputPipes
{
    private const string NameOfStandardInput = "standard-input";
    private const int BufferBytes = 1 << 20;
    private static readonly string[] SystemFolders = ["/proc/", "/sys/"];

    /// <summary>Whether an input can be read only once.</summary>
    public static bool IsPipe(string path) => path == InputFiles.StandardInput || FileFacts.Find(path) switch
    {
        { Kind: FileKind.Pipe } => true,

        // Files of /proc claim to be empty, and those of /sys to fill a page.
        { Kind: FileKind.File, Bytes: long bytes } when bytes == 0 || bytes == Environment.SystemPageSize => IsOfSystem(RealPath.Of(path)),
        _ => false,
    };

    /// <summary>Saves such inputs to files, so that they can be cut into parts and sampled as others are.</summary>
    /// <param name="inputs">All inputs.</param>
    /// <param name="folder">An existing folder for the files.</param>
    /// <param name="standardInput">Opens standard input.</param>
    /// <param name="saved">Receives the names of the saved inputs.</param>
    /// <param name="cancellation">Cancels the wait for a pipe's writer.</param>
    /// <returns>The inputs, with files in place of pipes.</returns>
    /// <exception cref="MapReduceException">One cannot be read, or the disk is full.</exception>
    public static IReadOnlyList<string> Save(IReadOnlyList<string> inputs, string folder, Func<Stream> standardInput, SavedInputs saved, CancellationToken cancellation)
    {
        List<string> files = new(inputs.Count);
        foreach (string input in inputs) files.Add(IsPipe(input) ? SaveOne(input) : input);
        return files;

        string SaveOne(string input)
        {
            bool isStandard = input == InputFiles.StandardInput;
            string own = Path.Combine(folder, string.Create(CultureInfo.InvariantCulture, $"pipe-{files.Count}"));
            Directory.CreateDirectory(own);
            string file = Path.Combine(own, isStandard ? NameOfStandardInput : Path.GetFileName(input));
            saved.Add(file, isStandard ? NameOfStandardInput : input);

            // Opening a pipe waits for a writer and cannot be cancelled: the waiting thread is abandoned.
            Task copy = Task.Factory.StartNew(() => Copy(isStandard ? standardInput : () => File.OpenRead(input), file, cancellation), CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
            try
            {
                copy.WaitAsync(cancellation).GetAwaiter().GetResult();
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException)
            {
                throw new MapReduceException(JobFailure.Input, $"the input {(isStandard ? "from standard input" : input)} cannot be read: {e.Message}", e);
            }

            return file;
        }
    }

    private static bool IsOfSystem(string path) => Array.Exists(SystemFolders, folder => path.StartsWith(folder, StringComparison.Ordinal));

    private static void Copy(Func<Stream> open, string file, CancellationToken cancellation)
    {
        using Stream from = open();
        using FileStream to = new(file, FileMode.CreateNew, FileAccess.Write, FileShare.Read | FileShare.Delete, 1);
        // An abandoned copy must not take what a terminal's user types later.
        from.CopyToAsync(to, BufferBytes, cancellation).GetAwaiter().GetResult();
    }
}
