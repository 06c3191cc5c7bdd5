namespace Quorleans.Growth;

/// <summary>The ways in which this machine may limit a process's memory, without swap. Dispose of it after those processes.</summary>
internal sealed class Cgroups : IDisposable
{
    private const string MemoryController = ":memory:";

    private const string JoinScript = """
        set -e
        group="$1$$"
        mkdir "$group"
        echo "$2" > "$group/memory.limit_in_bytes"
        echo 0 > "$group/memory.swappiness"
        echo $$ > "$group/cgroup.procs"
        shift 2
        exec "$@"
        """;

    private readonly string _prefix = $"quorleans-growth-{Environment.ProcessId}-";
    private readonly string? _parent = FindOwnGroupOfVersion1();

    /// <summary>Commands that run the program after them in a new cgroup.</summary>
    public IEnumerable<string[]> WrappersFor(int mebibytes)
    {
        if (Directory.Exists("/run/systemd/system"))
        {
            string manager = Environment.IsPrivilegedProcess ? "--system" : "--user";
            yield return ["systemd-run", manager, "--scope", "--quiet", "-p", $"MemoryMax={mebibytes}M", "-p", "MemorySwapMax=0"];
        }

        // The new group lies within that of this process, so the limits of that one still apply.
        if (_parent is not null) yield return ["sh", "-c", JoinScript, "sh", Path.Combine(_parent, _prefix), $"{mebibytes}M"];
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        if (_parent is null) return;
        foreach (string group in Directory.GetDirectories(_parent, $"{_prefix}*")) Directory.Delete(group);
    }

    private static string? FindOwnGroupOfVersion1()
    {
        if (!File.Exists("/proc/self/cgroup")) return null;
        return File.ReadLines("/proc/self/cgroup")
            .Where(static line => line.Contains(MemoryController, StringComparison.Ordinal))
            .Select(static line => "/sys/fs/cgroup/memory" + line.Split(MemoryController)[1])
            .FirstOrDefault(Directory.Exists);
    }
}
