using System.ComponentModel;
using Quorleans.Tests.Shared.Processes;

namespace Quorleans.Benchmarks.Application;

/// <summary>A library that makes each sync of a process 1 ms slower while a file exists. So warm processes get a slow disk.</summary>
/// <param name="Library">The library.</param>
internal sealed record SlowSyncs(string Library)
{
    private const string Source = """
        #include <fcntl.h>
        #include <sys/syscall.h>
        #include <unistd.h>
        static int slow(long call, int fd) {
          int flag = open(FLAG, O_WRONLY | O_APPEND | O_CLOEXEC);
          if (flag >= 0) {
            if (write(flag, ".", 1) == 1) usleep(1000);
            close(flag);
          }
          return syscall(call, fd);
        }
        int fsync(int fd) { return slow(SYS_fsync, fd); }
        int fdatasync(int fd) { return slow(SYS_fdatasync, fd); }
        """;

    private string Flag => Library + ".on";

    /// <summary>Compiles the library in a folder.</summary>
    /// <returns>Null if this machine cannot.</returns>
    public static async Task<SlowSyncs?> CompileAsync(string folder)
    {
        if (!OperatingSystem.IsLinux()) return null;
        (SlowSyncs syncs, string source) = (new(Path.Combine(folder, "slow.so")), Path.Combine(folder, "slow.c"));
        await File.WriteAllTextAsync(source, Source);
        try
        {
            await using ChildProcess compiler =
                await ChildProcess.StartAsync("cc", ["-shared", "-fPIC", $"-DFLAG=\"{syncs.Flag}\"", "-o", syncs.Library, source]);
            return await compiler.WaitAsync() == 0 ? syncs : null;
        }
        catch (Win32Exception)
        {
            return null;
        }
    }

    /// <summary>Measures the writes a second of one caller with slow syncs.</summary>
    /// <exception cref="InvalidOperationException">No sync has passed through the library.</exception>
    public async Task<double> MeasureAsync(Func<Task<double>> measure)
    {
        await File.WriteAllTextAsync(Flag, "");
        double rate = await measure();
        long syncs = new FileInfo(Flag).Length;
        File.Delete(Flag);
        return syncs > 0 ? rate : throw new InvalidOperationException($"The storage does not sync through {Library}.");
    }
}
