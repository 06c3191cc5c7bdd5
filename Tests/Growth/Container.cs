using Quorleans.Tests.Shared.Capacity;
using Quorleans.Tests.Shared.Processes;

namespace Quorleans.Growth;

/// <summary>Limits the memory of a process: by a cgroup where systemd provides one, and otherwise only its heap.</summary>
/// <param name="Mebibytes">The container's size.</param>
/// <param name="Wrapper">The command that runs a program in a new cgroup; empty without cgroups.</param>
internal sealed record Container(int Mebibytes, string[] Wrapper)
{
    /// <summary>Makes this program print the limit of its heap.</summary>
    public const string ProbeCommand = "heap-limit";

    public long HeapBytes => ((long)Mebibytes << 20) / 4 * 3;

    public IReadOnlyDictionary<string, string> Variables =>
        Wrapper.Length > 0 ? new Dictionary<string, string>() : ProcessUse.HeapLimit(HeapBytes);

    public static async Task<Container> CreateAsync(int mebibytes)
    {
        Container heapOnly = new(mebibytes, []);
        if (!Directory.Exists("/run/systemd/system")) return heapOnly;

        string manager = Environment.IsPrivilegedProcess ? "--system" : "--user";
        string[] wrapper = ["systemd-run", manager, "--scope", "--quiet", "-p", $"MemoryMax={mebibytes}M", "-p", "MemorySwapMax=0"];

        // Without the memory controller, systemd ignores the limit.
        await using ChildProcess probe = await ChildProcess.StartAsync(wrapper[0], [.. wrapper[1..], ShopHost.Program, ProbeCommand]);
        await probe.WaitAsync();
        bool isLimited = long.TryParse(probe.Output, out long limit) && limit == heapOnly.HeapBytes;
        return isLimited ? heapOnly with { Wrapper = wrapper } : heapOnly;
    }

    /// <inheritdoc/>
    public override string ToString() =>
        Wrapper.Length > 0 ? $"cgroups of {Mebibytes} MiB" : $"the heaps of containers of {Mebibytes} MiB, without cgroups";
}
