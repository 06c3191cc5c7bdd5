using Quorleans.Tests.Shared.Capacity;
using Quorleans.Tests.Shared.Processes;

namespace Quorleans.Growth;

/// <summary>Limits the memory of a process: by a cgroup where the machine provides one, and otherwise only its heap.</summary>
/// <param name="Mebibytes">The container's size.</param>
/// <param name="Wrapper">The command that runs a program in a new cgroup; empty without cgroups.</param>
internal sealed record Container(int Mebibytes, string[] Wrapper)
{
    /// <summary>Makes this program print the limit of its heap.</summary>
    public const string ProbeCommand = "heap-limit";

    public long HeapBytes => ((long)Mebibytes << 20) / 4 * 3;

    public IReadOnlyDictionary<string, string> Variables =>
        Wrapper.Length > 0 ? new Dictionary<string, string>() : ProcessUse.HeapLimit(HeapBytes);

    public static async Task<Container> CreateAsync(int mebibytes, Cgroups cgroups)
    {
        foreach (string[] wrapper in cgroups.WrappersFor(mebibytes))
        {
            Container container = new(mebibytes, wrapper);
            if (await container.IsEffectiveAsync()) return container;
        }

        return new Container(mebibytes, []);
    }

    /// <inheritdoc/>
    public override string ToString() =>
        Wrapper.Length > 0 ? $"cgroups of {Mebibytes} MiB" : $"the heaps of containers of {Mebibytes} MiB, without cgroups";

    // The user may lack the right to make a cgroup. Without the memory controller, systemd ignores the limit.
    private async Task<bool> IsEffectiveAsync()
    {
        await using ChildProcess probe = await ChildProcess.StartAsync(Wrapper[0], [.. Wrapper[1..], ShopHost.Program, ProbeCommand]);
        await probe.WaitAsync();
        return long.TryParse(probe.Output, out long limit) && limit == HeapBytes;
    }
}
