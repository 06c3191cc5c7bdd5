using System.ComponentModel;
using System.Text.Json;
using System.Text.RegularExpressions;

namespace Quorleans.MapReduce.Engine;

/// <summary>
/// Decides whether a new output may replace a folder. It may only replace the unchanged output of an earlier job, without other
/// files: everything in such a folder can be computed again.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static partial class OldOutput
{
    /// <summary>The file that a job writes last into its output.</summary>
    public const string SuccessName = "_SUCCESS";

    /// <summary>Refuses a folder that must not be replaced.</summary>
    /// <param name="folder">The folder; nothing happens if it does not exist.</param>
    /// <param name="inputs">The new job's inputs: files or folders. None of them may be in the folder.</param>
    /// <exception cref="MapReduceException">The folder must stay. The message names the file in the way.</exception>
    public static void Check(string folder, IEnumerable<string> inputs)
    {
        ArgumentNullException.ThrowIfNull(inputs);
        if (!Path.Exists(folder)) return;
        if (File.Exists(folder)) throw Refused(folder, "it is a file");
        CheckSurroundings(folder, inputs);
        try
        {
            if (new DirectoryInfo(folder).LinkTarget is { } target) throw Refused(folder, $"it is a link to {target}");
            CheckContent(folder);
        }
        catch (DirectoryNotFoundException)
        {
            // The folder has just been removed.
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw Refused(folder, e.Message);
        }
    }

    /// <summary>Whether a folder holds the unchanged output of a job and nothing else.</summary>
    internal static bool IsReplaceable(string folder)
    {
        try
        {
            CheckContent(folder);
            return true;
        }
        catch (Exception e) when (e is MapReduceException or IOException or UnauthorizedAccessException)
        {
            return false;
        }
    }

    private static void CheckSurroundings(string folder, IEnumerable<string> inputs)
    {
        string real = RealPath.Of(folder);
        if (WorkingDirectory() is { } working && RealPath.IsIn(RealPath.Of(working), real)) throw Refused(folder, $"it contains the working directory {working}");

        // Inputs are mostly many files in few folders: each folder's links are followed once. A file may be a link, too.
        Dictionary<string, string> folders = new(StringComparer.Ordinal);
        foreach (string input in inputs)
        {
            string parent = Path.GetDirectoryName(input) ?? input;
            if (!folders.TryGetValue(parent, out string? realParent)) folders.Add(parent, realParent = RealPath.Of(parent));
            if (RealPath.IsIn(realParent, real) || RealPath.IsIn(RealPath.Of(Path.Combine(realParent, Path.GetFileName(input))), real))
                throw Refused(folder, $"it contains the input {input}");
        }
    }

    private static void CheckContent(string folder)
    {
        FileSystemInfo[] entries = [.. new DirectoryInfo(folder).EnumerateFileSystemInfos().OrderBy(static entry => entry.Name, StringComparer.Ordinal)];
        if (entries.Length == 0) throw Refused(folder, "it is an empty folder that no job made");
        FileSystemInfo? foreign = Array.Find(entries, static entry => entry is not FileInfo || entry.LinkTarget is not null || !IsOfJob(entry.Name));
        if (foreign is not null) throw Refused(folder, $"it contains {foreign.FullName}, which no job wrote");
        if (Array.Find(entries, static entry => entry.Name == SuccessName) is not { } success) throw Refused(folder, $"it contains {entries[0].FullName}, but no {SuccessName} of a job");

        // A job writes this file last. The report says how many output files there were, and their size.
        if (Array.Find(entries, entry => entry.LastWriteTimeUtc > success.LastWriteTimeUtc) is { } changed) throw Refused(folder, $"{changed.FullName} was changed after its job");
        string report = Path.Combine(folder, JobReport.FileName);
        if (LastJob(report) is not { } job) throw Refused(folder, $"{report} is not the report of a job");
        FileInfo[] outputs = [.. entries.OfType<FileInfo>().Where(static entry => entry.Name is not (SuccessName or JobReport.FileName))];
        if (outputs.Length != job.Reduces || outputs.Sum(static output => output.Length) != job.OutputBytes)
            throw Refused(folder, $"its output files are not those that the report {report} describes");
    }

    private static JobReport? LastJob(string report)
    {
        try
        {
            return JobReport.FromJson(File.ReadAllBytes(report)) is [.., var last] ? last : null;
        }
        catch (Exception e) when (e is FileNotFoundException or JsonException)
        {
            return null;
        }
    }

    private static bool IsOfJob(string name) => name is SuccessName or JobReport.FileName || OutputFile().IsMatch(name);

    private static string? WorkingDirectory()
    {
        try
        {
            return Environment.CurrentDirectory;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // It was removed: it cannot be in the way.
            return null;
        }
    }

    private static MapReduceException Refused(string folder, string reason) =>
        new(JobFailure.Output, $"the output {folder} is not overwritten: {reason}. Only the unchanged output of an earlier job can be overwritten; name another folder");

    // Number, and the ending of a compressed file.
    [GeneratedRegex($@"^{OutputNames.Prefix}[0-9]+(\.[a-z0-9]+)?$", RegexOptions.CultureInvariant)]
    private static partial Regex OutputFile();
}
