using System.CommandLine;
using Quorleans.Tests.Shared;
using Spectre.Console;

namespace Quorleans.Benchmarks.Peers;

/// <summary>The folder that gets the data of the stores that are compared.</summary>
internal static class DataFolder
{
    /// <summary>The option that chooses the disk.</summary>
    public static Option<DirectoryInfo> NewOption() => new Option<DirectoryInfo>("--folder")
    {
        Description = "Where the stores have their data, on the disk that is to be measured. The folder for temporary files by default.", HelpName = "FOLDER",
    }.AcceptExistingOnly();

    /// <summary>Creates a new folder, and warns if it is in memory.</summary>
    /// <param name="parent">The value of the option.</param>
    public static DirectoryInfo Create(DirectoryInfo? parent)
    {
        DirectoryInfo folder = (parent ?? new DirectoryInfo(Path.GetTempPath())).CreateSubdirectory($"quorleans-data-{Environment.ProcessId}");
        if (new DriveInfo(folder.FullName).DriveFormat is "tmpfs" or "ramfs")
            AnsiConsole.Console.MarkupLineInterpolated($"[yellow]{folder.Parent} is in memory, so nothing waits for a disk. Choose a folder on a disk with --folder.[/]");
        return folder;
    }

    /// <summary>Runs a measurement in a new folder, which is deleted after a failure or Ctrl+C, too.</summary>
    /// <returns>The command's exit status.</returns>
    public static async Task<int> MeasureInAsync(DirectoryInfo? parent, Func<DirectoryInfo, CancellationToken, Task<int>> measure)
    {
        using Interruption interruption = new();
        DirectoryInfo folder = Create(parent);
        try
        {
            return await measure(folder, interruption.Token);
        }
        catch (Exception) when (interruption.IsRequested)
        {
            return Interruption.ExitCode;
        }
        catch (InvalidOperationException e)
        {
            await Console.Error.WriteLineAsync(e.Message);
            return 1;
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }
}
