using System.Collections.Concurrent;
using System.Globalization;

namespace Quorleans.Chaos;

/// <summary>The wall clocks and disks of the application's processes. Preloaded libraries change them for one process alone.</summary>
internal sealed class Machines
{
    // .NET looks fsync up in libc itself, so only reads and writes can hang. Every sync follows a write.
    private const string HangSource = """
        #define _GNU_SOURCE
        #include <dlfcn.h>
        #include <stdio.h>
        #include <stdlib.h>
        #include <string.h>
        #include <sys/uio.h>
        #include <unistd.h>
        static void hang(int fd) {
          const char *flag = getenv("CHAOS_HANG_FLAG"), *data = getenv("CHAOS_HANG_DATA");
          if (access(flag, F_OK) != 0) return;
          char link[40], path[4096] = "";
          snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
          if (readlink(link, path, sizeof path - 1) < 0 || strncmp(path, data, strlen(data)) != 0) return;
          while (access(flag, F_OK) == 0) usleep(20000);
        }
        #define HANGS(name, buffer, count) ssize_t name(int fd, buffer b, count n, off64_t at) { \
          static ssize_t (*real)(int, buffer, count, off64_t); \
          if (!real) real = dlsym(RTLD_NEXT, #name); \
          hang(fd); \
          return real(fd, b, n, at); \
        }
        HANGS(pread64, void *, size_t)
        HANGS(pwrite64, const void *, size_t)
        HANGS(preadv64, const struct iovec *, int)
        HANGS(pwritev64, const struct iovec *, int)
        """;

    private readonly ConcurrentDictionary<string, int> _processes = new(StringComparer.Ordinal);
    private readonly string _folder;
    private readonly string? _clockLibrary, _hangLibrary;

    /// <summary>Prepares the faults that the run has and this machine permits, and prints the others.</summary>
    public Machines(ChaosOptions options, string folder, Log log)
    {
        _folder = folder;
        if (!options.Without.Contains(FaultKind.ClockJump) && (_clockLibrary = FindFakeTime()) is null)
            log.Say($"no clock jumps: libfaketime is not installed");
        if (options.Without.Contains(FaultKind.DiskHang)) return;
        string source = Path.Combine(folder, "hang.c"), library = Path.Combine(folder, "hang.so");
        File.WriteAllText(source, HangSource);
        if (Tool.Run("cc", "-shared", "-fPIC", "-o", library, source) is { } problem) log.Say($"no hanging disks: {problem}");
        else _hangLibrary = library;
    }

    /// <summary>Whether this machine permits a fault.</summary>
    public bool Permits(FaultKind kind) => (kind == FaultKind.ClockJump ? _clockLibrary : _hangLibrary) is not null;

    /// <summary>The environment variables of a node's process.</summary>
    public Dictionary<string, string> EnvironmentOf(string node, string data)
    {
        if (_clockLibrary is null && _hangLibrary is null) return [];
        if (!File.Exists(ClockFile(node))) SetClock(node, 0);
        return new()
        {
            ["LD_PRELOAD"] = $"{_clockLibrary} {_hangLibrary}".Trim(),
            ["CHAOS_HANG_FLAG"] = HangFile(node), ["CHAOS_HANG_DATA"] = data + "/",
            ["FAKETIME_TIMESTAMP_FILE"] = ClockFile(node), ["FAKETIME_CACHE_DURATION"] = "1",
            // A real jump changes neither the monotonic clock nor the times of files.
            ["DONT_FAKE_MONOTONIC"] = "1", ["FAKETIME_FORCE_MONOTONIC_FIX"] = "0", ["NO_FAKE_STAT"] = "1",
        };
    }

    /// <summary>Records a node's new process, or null at the end. Removes libfaketime's shared memory of the one before.</summary>
    public void Replace(string node, int? process)
    {
        if (_clockLibrary is null) return;
        if (_processes.TryRemove(node, out int ended))
        {
            File.Delete(FormattableString.Invariant($"/dev/shm/faketime_shm_{ended}"));
            File.Delete(FormattableString.Invariant($"/dev/shm/sem.faketime_sem_{ended}"));
        }

        if (process is { } id) _processes[node] = id;
    }

    /// <summary>Sets the seconds by which a node's wall clock is ahead. The process notices it within two seconds.</summary>
    public void SetClock(string node, long seconds)
    {
        string next = ClockFile(node) + ".next";
        File.WriteAllText(next, seconds.ToString("+0;-0", CultureInfo.InvariantCulture) + "\n");
        File.Move(next, ClockFile(node), overwrite: true);
    }

    /// <summary>Lets all reads and writes in a node's data directory wait, or continue.</summary>
    public void SetHanging(string node, bool hangs)
    {
        if (hangs) File.WriteAllText(HangFile(node), "");
        else File.Delete(HangFile(node));
    }

    private static string? FindFakeTime() => !OperatingSystem.IsLinux() ? null : ((string[])["/usr/lib", "/usr/lib64"])
        .Concat(Directory.EnumerateDirectories("/usr/lib", "*-linux-*"))
        .Select(static folder => Path.Combine(folder, "faketime", "libfaketimeMT.so.1")).FirstOrDefault(File.Exists);

    private string ClockFile(string node) => Path.Combine(_folder, $"{node}.clock");

    private string HangFile(string node) => Path.Combine(_folder, $"{node}.hangs");
}
