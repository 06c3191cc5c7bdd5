using System.Globalization;
using Quorleans.MapReduce;
using Quorleans.MapReduce.Engine;

namespace Quorleans.Client.Commands;

/// <summary>Merges a job's output files into one file or standard output. The job writes a hidden folder, which is deleted after the merge.</summary>
internal sealed class MergedOutput : IDisposable
{
    /// <summary>Means standard output.</summary>
    public const string StandardOutput = "-";

    private const int BufferBytes = 1 << 20;
    private const string FolderMark = ".quorleans-";
    private readonly bool _overwrite;
    private bool _isKept;

    private MergedOutput(string target, string folder, bool overwrite) => (Target, Folder, _overwrite) = (target, folder, overwrite);

    /// <summary>The file's full path, or <see cref="StandardOutput"/>.</summary>
    public string Target { get; }

    /// <summary>The folder that the job writes.</summary>
    public string Folder { get; }

    /// <summary>Creates one.</summary>
    /// <param name="target">The file, or <see cref="StandardOutput"/>.</param>
    /// <param name="overwrite">Whether the file may exist.</param>
    /// <param name="parent">The folder for temporary files of standard output.</param>
    /// <exception cref="ClientException">The file cannot be written, or must not be.</exception>
    public static MergedOutput Begin(string target, bool overwrite, string parent)
    {
        if (target == StandardOutput) return new MergedOutput(target, Path.Combine(parent, $"{FolderMark}{Guid.NewGuid():n}"), overwrite);
        string file = Path.GetFullPath(target);
        if (Directory.Exists(file)) throw ClientException.Usage($"the output {file} is a folder: name a file, or use --output");
        if (RealPath.IsPipeOrDevice(file)) throw ClientException.Usage($"the output {file} is a pipe, a socket or a device, which a file would replace: name a file, or use - for standard output");
        if (File.Exists(file) && !overwrite) throw new ClientException($"the output {file} exists; remove it, name another, or add --overwrite");
        if (Path.GetDirectoryName(file) is not { } folder || !Directory.Exists(folder)) throw new ClientException($"the folder of the output {file} does not exist");
        return new MergedOutput(file, Path.Combine(folder, $".{Path.GetFileName(file)}{FolderMark}{Guid.NewGuid():n}"), overwrite);
    }

    /// <summary>Merges the output if requested, and writes the job's reports.</summary>
    /// <param name="merged">The target; null if the output remains in its folder.</param>
    /// <param name="output">The console.</param>
    /// <param name="folder">The job's output.</param>
    /// <param name="reports">The reports of the job's steps.</param>
    /// <param name="json">Whether results are JSON.</param>
    /// <exception cref="ClientException">The output cannot be merged.</exception>
    public static void Report(MergedOutput? merged, ClientOutput output, string folder, IReadOnlyList<JobReport> reports, bool json)
    {
        merged?.Write(output);
        if (merged?.Target == StandardOutput) JobReports.WriteAside(output, reports);
        else JobReports.Write(output, merged?.Target ?? folder, reports, json);
    }

    /// <summary>The file or stream into which a job's output was merged; the folder itself if it was not.</summary>
    /// <param name="folder">The folder that the job wrote.</param>
    public static string TargetOf(string folder)
    {
        string name = Path.GetFileName(folder);
        int mark = name.LastIndexOf(FolderMark, StringComparison.Ordinal);
        if (mark < 0 || !Guid.TryParseExact(name[(mark + FolderMark.Length)..], "n", out _)) return folder;
        return mark == 0 ? "standard output" : Path.Combine(Path.GetDirectoryName(folder)!, name[1..mark]);
    }

    /// <summary>Refuses to replace an input.</summary>
    /// <exception cref="ClientException">The file is an input.</exception>
    public void CheckInputs(IEnumerable<string> inputs)
    {
        if (Target == StandardOutput || !File.Exists(Target)) return;
        string real = RealPath.Of(Target);
        if (inputs.Any(input => input != StandardOutput && RealPath.Of(input) == real)) throw new ClientException($"the output {Target} is not overwritten: it is an input of the job");
    }

    /// <summary>Writes the output files one after the other, in their order.</summary>
    /// <exception cref="ClientException">The output cannot be read or written.</exception>
    public void Write(ClientOutput output)
    {
        if (!Directory.Exists(Folder)) throw new ClientException($"the output cannot be merged here: this machine does not see {Folder}; name a file in a folder that it shares with the nodes");
        PrivateFiles.Restrict(Folder);
        string[] parts = [.. Directory.EnumerateFiles(Folder, OutputNames.Prefix + "*").OrderBy(NumberOf)];
        try
        {
            if (Target == StandardOutput) Print(parts, output);
            else Merge(parts);
        }
        catch (Exception e) when (e is UnauthorizedAccessException || (e is IOException io && !FailureReport.IsBrokenPipe(io)))
        {
            // The job may have taken hours.
            _isKept = true;
            throw new ClientException($"the output {(Target == StandardOutput ? "" : $"{Target} ")}cannot be written: {e.Message.TrimEnd('.')}. The job is done, and its output files are in {Folder}", e);
        }
    }

    /// <summary>Deletes the folder, unless it has the only copy of the result.</summary>
    public void Dispose()
    {
        if (_isKept) return;
        try
        {
            if (Directory.Exists(Folder)) Directory.Delete(Folder, recursive: true);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The merged output is complete, or the caller reports why there is none.
        }
    }

    private static void Print(string[] parts, ClientOutput output)
    {
        byte[] buffer = new byte[BufferBytes];
        foreach (string part in parts)
        {
            using FileStream from = File.OpenRead(part);
            for (int read = from.Read(buffer); read > 0; read = from.Read(buffer)) output.WriteRaw(buffer.AsSpan(0, read));
        }
    }

    private void Merge(string[] parts)
    {
        string whole = Path.Combine(Folder, "merged");
        try
        {
            using (FileStream to = new(whole, FileMode.CreateNew, FileAccess.Write, FileShare.None, 1))
            {
                foreach (string part in parts)
                {
                    using FileStream from = File.OpenRead(part);
                    from.CopyTo(to, BufferBytes);
                }

                to.Flush();
                FileSync.Sync(to.SafeFileHandle);
            }

            PrivateFiles.KeepMode(Target, whole);
            File.Move(whole, Target, _overwrite);
            // The parts are deleted next.
            FileSync.SyncName(Target);
        }
        catch
        {
            File.Delete(whole);
            throw;
        }
    }

    private static int NumberOf(string path)
    {
        string name = Path.GetFileName(path)[OutputNames.Prefix.Length..];
        int end = name.IndexOf('.', StringComparison.Ordinal);
        return int.Parse(end < 0 ? name : name[..end], CultureInfo.InvariantCulture);
    }
}
