using System.ComponentModel;
using System.Globalization;
using Microsoft.Win32.SafeHandles;
using Quorleans.MapReduce.Engine;
using Quorleans.MapReduce.Jobs;

namespace Quorleans.MapReduce.Tasks;

/// <summary>
/// Publishes a job's output on a file system without locks. The coordinators of two generations may both believe that they own the job, and one of
/// them may be paused between any two calls. One rename decides. Either the folder of the earlier generation becomes the output, or the later generation
/// removes that folder first. Callers keep the journal.
/// </summary>
/// <remarks>
/// The output itself does not show whether a generation has published, because another job may have replaced it. The staging folder does. A mark in it says
/// that the generation's folder was complete and about to be renamed. If the folder is then neither in its place nor among the removed ones, it was published.
/// </remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class JobOutput
{
    private const int MostTries = 1000;
    private const string OldName = "old-g";
    private readonly Func<string, string, bool> _tryLink;
    private readonly Action<string> _reached;

    /// <summary>Publishes on the real file system.</summary>
    public JobOutput() : this(Posix.TryLink, static _ => { })
    {
    }

    /// <param name="tryLink">Creates a hard link. Returns false if the file system has none.</param>
    /// <param name="reached">Called before each step. Tests pause one coordinator there and let another act.</param>
    internal JobOutput(Func<string, string, bool> tryLink, Action<string> reached) => (_tryLink, _reached) = (tryLink, reached);

    /// <summary>Creates the job's staging folder if it does not exist.</summary>
    /// <param name="spec">The job.</param>
    /// <exception cref="MapReduceException">The output exists and must stay, or its parent cannot be written.</exception>
    public static void Begin(JobSpec spec)
    {
        ArgumentNullException.ThrowIfNull(spec);
        if (Path.GetDirectoryName(spec.Output) is null || Path.GetFileName(spec.Output).Length == 0 || Path.GetFullPath(spec.Output) != spec.Output)
            throw new MapReduceException(JobFailure.Output, $"{spec.Output} cannot be an output folder: name one by its full path");
        if (File.Exists(spec.Output)) throw new MapReduceException(JobFailure.Output, $"the output {spec.Output} is a file; name a folder");
        CheckOld(spec, FixedInputs(spec));
        try
        {
            PrivateFiles.CreateFolder(JobPaths.Staging(spec));
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new MapReduceException(JobFailure.Output, $"the output {spec.Output} cannot be created: {e.Message}", e);
        }
    }

    /// <summary>Refuses an output that is there already, unless this job has made it or may overwrite it.</summary>
    /// <param name="spec">The job.</param>
    /// <param name="inputs">Its known inputs: absolute paths of files or folders.</param>
    /// <exception cref="MapReduceException">The output must stay; see <see cref="OldOutput"/>.</exception>
    public static void CheckOld(JobSpec spec, IEnumerable<string> inputs)
    {
        ArgumentNullException.ThrowIfNull(spec);
        if (!Directory.Exists(spec.Output) || IsOurs(spec)) return;
        if (!spec.Overwrite) throw FolderRename.AlreadyThere(spec.Output);
        OldOutput.Check(spec.Output, inputs);
    }

    /// <summary>The part of each input pattern before its first wildcard. Keys of the store are left out.</summary>
    public static IReadOnlyList<string> FixedInputs(JobSpec spec)
    {
        ArgumentNullException.ThrowIfNull(spec);
        return [.. spec.Inputs.Where(static input => !JobRules.IsInStore(input)).Select(FixedPart)];
    }

    /// <summary>Builds the output and publishes it. May be repeated.</summary>
    /// <param name="spec">The job.</param>
    /// <param name="generation">The caller's generation. Those before must have been taken away.</param>
    /// <param name="winners">The output files, by reduce task. They stay where they are, so that a later generation could do it again.</param>
    /// <param name="reportJson">The report, with the job's id (<see cref="JobReport.ToJson"/>): by it the output shows whose it is.</param>
    /// <param name="cancellation">Ends it before anything appears.</param>
    /// <exception cref="MapReduceException">The rename failed, or something else is in the output's place. Nothing was published.</exception>
    /// <exception cref="OperationCanceledException">It was cancelled: nothing was published.</exception>
    public JobPublication Publish(JobSpec spec, int generation, IReadOnlyList<string> winners, byte[] reportJson, CancellationToken cancellation)
    {
        ArgumentNullException.ThrowIfNull(spec);
        ArgumentNullException.ThrowIfNull(winners);
        if (JobReport.IdOf(reportJson) != spec.Id) throw new ArgumentException($"the report does not have the id {spec.Id}", nameof(reportJson));
        if (WasPublished(spec, generation)) return JobPublication.AlreadyPublished;
        string content = JobPaths.Content(spec, generation);
        bool isMade = false;
        try
        {
            Unmark(spec, generation);
            Make(content);
            isMade = true;
            Fill(spec, content, winners, reportJson, cancellation);
            cancellation.ThrowIfCancellationRequested();
            _reached("mark");
            Mark(spec, generation);
            _reached("rename");
            FolderRename.Publish(content, spec.Output, spec.Overwrite ? FixedInputs(spec) : null, Path.Combine(JobPaths.Staging(spec), string.Create(CultureInfo.InvariantCulture, $"{OldName}{generation}")));
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or MapReduceException)
        {
            if (WasPublished(spec, generation)) return JobPublication.AlreadyPublished;
            if (WasTakenAway(spec, content) || (isMade && !Directory.Exists(content))) return JobPublication.TakenAway;
            throw e as MapReduceException ?? new MapReduceException(JobFailure.Output, $"the output {spec.Output} cannot be assembled: {e.Message}", e);
        }

        _reached("published");
        SyncName(spec);
        return JobPublication.Published;
    }

    /// <summary>
    /// Prevents any later publication by a generation, even if its coordinator is paused at any point and wakes up. The folder that it has built is renamed,
    /// and a file takes its place. Nothing can be built in a file, and it cannot be published.
    /// </summary>
    /// <param name="spec">The job.</param>
    /// <param name="generation">An earlier generation.</param>
    /// <returns>True when the job's output had been published already.</returns>
    /// <exception cref="MapReduceException">An error of the file system.</exception>
    public bool TakeAway(JobSpec spec, int generation)
    {
        ArgumentNullException.ThrowIfNull(spec);
        string content = JobPaths.Content(spec, generation);
        try
        {
            // Between a rename and the file, the other one may have made its folder again.
            for (int n = 0; Directory.Exists(JobPaths.Staging(spec)); n++)
            {
                if (n == MostTries) throw new IOException($"{content} appears again after each removal");
                _reached("take");
                if (Directory.Exists(content)) MoveAway(content, Path.Combine(JobPaths.Staging(spec), string.Create(CultureInfo.InvariantCulture, $"{DeadName(generation)}{n}-{Guid.NewGuid():n}")));
                _reached("bar");
                if (TryBar(content)) break;
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new MapReduceException(JobFailure.Output, $"the output of generation {generation} of job {spec.Id} cannot be taken away: {e.Message}", e);
        }

        // Only now is it certain that the output does not appear.
        return WasPublished(spec, generation);
    }

    /// <summary>Removes the job's staging folder. No coordinator can publish the job afterwards.</summary>
    /// <param name="spec">The job.</param>
    /// <exception cref="MapReduceException">A file could not be removed.</exception>
    public void Remove(JobSpec spec)
    {
        ArgumentNullException.ThrowIfNull(spec);
        string staging = JobPaths.Staging(spec);
        _reached("remove");
        for (int tries = 1; ; tries++)
        {
            try
            {
                RestoreOld(spec);
                if (Directory.Exists(staging)) Directory.Delete(staging, recursive: true);
                return;
            }
            catch (DirectoryNotFoundException)
            {
                return;
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException)
            {
                // An attempt that has not been stopped yet may have created another file.
                if (tries == MostTries) throw new MapReduceException(JobFailure.Output, $"{staging} cannot be removed: {e.Message}", e);
            }
        }
    }

    // A coordinator that died while it replaced the old output may have left it in here.
    private static void RestoreOld(JobSpec spec)
    {
        if (!spec.Overwrite || Path.Exists(spec.Output) || !Directory.Exists(JobPaths.Staging(spec))) return;
        foreach (string old in Directory.EnumerateDirectories(JobPaths.Staging(spec), $"{OldName}*"))
            if (!WasPublished(spec, int.Parse(Path.GetFileName(old).AsSpan(OldName.Length), CultureInfo.InvariantCulture))) FolderRename.Restore(old, spec.Output);
    }

    private static string FixedPart(string input)
    {
        int wild = input.AsSpan().IndexOfAny("*?[{");
        return wild < 0 ? input : Path.GetDirectoryName(input[..wild]) ?? Path.GetPathRoot(input)!;
    }

    private void Make(string content)
    {
        _reached("make");
        while (!Posix.MakeFolder(content))
        {
            if (!Directory.Exists(content)) throw new IOException($"{content} is no folder");
            Directory.Delete(content, recursive: true);
        }
    }

    private void Fill(JobSpec spec, string content, IReadOnlyList<string> winners, byte[] reportJson, CancellationToken cancellation)
    {
        WorkFiles files = new(content);
        for (int i = 0; i < winners.Count; i++)
        {
            cancellation.ThrowIfCancellationRequested();
            _reached("link");
            string name = Path.Combine(content, OutputNames.Of(i, winners.Count, spec.PlainNames, OutputCompressions.Of(spec)));
            if (!_tryLink(winners[i], name)) Copy(winners[i], name, spec.Durable);
        }

        _reached("report");
        files.WriteFile(JobReport.FileName, reportJson, spec.Durable);
        files.WriteFile(OldOutput.SuccessName, [], spec.Durable);
        if (spec.Durable) DurableFiles.SyncFolder(content);
    }

    private static void Copy(string from, string to, bool durable)
    {
        File.Copy(from, to);
        if (!durable) return;
        using SafeFileHandle file = File.OpenHandle(to, FileMode.Open, FileAccess.ReadWrite, FileShare.ReadWrite | FileShare.Delete);
        DurableFiles.Sync(file, to);
    }

    // The output is published. An error from here on must not be reported as "nothing was published".
    private static void SyncName(JobSpec spec)
    {
        if (!spec.Durable) return;
        try
        {
            DurableFiles.SyncFolder(Path.GetDirectoryName(spec.Output)!);
        }
        catch (MapReduceException)
        {
            // A power failure may now lose the folder's name. Repeating the call would not help.
        }
    }

    private static bool WasTakenAway(JobSpec spec, string content) => File.Exists(content) || !Directory.Exists(JobPaths.Staging(spec));

    private static string DeadName(int generation) => string.Create(CultureInfo.InvariantCulture, $"dead-g{generation}-");

    private static string MarkOf(JobSpec spec, int generation) => Path.Combine(JobPaths.Staging(spec), string.Create(CultureInfo.InvariantCulture, $"whole-g{generation}"));

    // The mark must be durable before the rename. A mark without a rename has no effect, but a rename without a mark could be repeated.
    private static void Mark(JobSpec spec, int generation)
    {
        WorkFiles files = new(JobPaths.Staging(spec));
        files.WriteFile(Path.GetFileName(MarkOf(spec, generation)), [], spec.Durable);
        if (spec.Durable) DurableFiles.SyncFolder(files.Folder);
    }

    // Remove the mark before its folder. Otherwise the folder would seem to have become the output.
    private static void Unmark(JobSpec spec, int generation)
    {
        string mark = MarkOf(spec, generation);
        if (!File.Exists(mark)) return;
        File.Delete(mark);
        if (spec.Durable) DurableFiles.SyncFolder(JobPaths.Staging(spec));
    }

    private static bool WasPublished(JobSpec spec, int generation)
    {
        if (IsOurs(spec)) return true;
        if (!File.Exists(MarkOf(spec, generation)) || IsOurs(JobPaths.Content(spec, generation), spec.Id)) return false;
        try
        {
            foreach (string dead in Directory.EnumerateDirectories(JobPaths.Staging(spec), $"{DeadName(generation)}*"))
                if (IsOurs(dead, spec.Id)) return false;
            return true;
        }
        catch (DirectoryNotFoundException)
        {
            // The job has ended, and its files were removed.
            return false;
        }
    }

    private static bool IsOurs(JobSpec spec) => IsOurs(spec.Output, spec.Id);

    private static bool IsOurs(string folder, string id)
    {
        try
        {
            string report = Path.Combine(folder, JobReport.FileName);
            return File.Exists(report) && JobReport.IdOf(File.ReadAllBytes(report)) == id;
        }
        catch (Exception e) when (e is FileNotFoundException or DirectoryNotFoundException)
        {
            return false;
        }
    }

    private static void MoveAway(string content, string to)
    {
        try
        {
            Directory.Move(content, to);
        }
        catch (DirectoryNotFoundException)
        {
            // It became the output a moment ago, or the staging folder was removed.
        }
    }

    private static bool TryBar(string content)
    {
        try
        {
            using FileStream bar = new(content, FileMode.CreateNew, FileAccess.Write);
            return true;
        }
        catch (DirectoryNotFoundException)
        {
            return true;
        }
        catch (Exception e) when ((e is IOException or UnauthorizedAccessException) && Path.Exists(content))
        {
            return File.Exists(content);
        }
    }
}
