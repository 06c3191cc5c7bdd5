using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Quorleans.Providers.Storage;

namespace Quorleans.Hosting;

/// <summary>The limit of an application's heap, in relation to its container (decision 0064).</summary>
/// <param name="LimitBytes">The heap's limit. .NET makes it 75 % of a container, and all the memory of a machine.</param>
/// <param name="HighLoadBytes">The use at which the collector regards the container or machine as full: 90 % of it.</param>
internal readonly record struct ContainerHeap(long LimitBytes, long HighLoadBytes)
{
    // The compiled code, type data and native buffers of a web application with a silo.
    private const long NativeBytes = 150 << 20;

    // An entry of the grain directory's cache takes up to 450 bytes. Orleans' default is a million entries.
    private const int HeapBytesForDirectoryEntry = 10_000, MostDirectoryEntries = 1_000_000;

    public static ContainerHeap OfProcess
    {
        get
        {
            GCMemoryInfo memory = GC.GetGCMemoryInfo();
            return new ContainerHeap(memory.TotalAvailableMemoryBytes, memory.HighMemoryLoadThresholdBytes)
            {
                HasHardLimit = GC.GetConfigurationVariables().GetValueOrDefault("GCHeapHardLimit") is long and > 0,
            };
        }
    }

    /// <summary>Whether a variable or the runtime's configuration sets the limit of this process's heap.</summary>
    public static bool IsLimitConfigured =>
        (from suffix in (string[])["", "Percent", "SOH", "SOHPercent"]
         let name = $"HeapHardLimit{suffix}"
         select AppContext.GetData($"System.GC.{name}") ?? AppContext.GetData($"GC{name}")
            ?? Environment.GetEnvironmentVariable($"DOTNET_GC{name}") ?? Environment.GetEnvironmentVariable($"COMPlus_GC{name}"))
        .Any(static value => value is not (null or ""));

    /// <summary>The size of the grain directory's cache that takes at most 5 % of the heap.</summary>
    public int DirectoryEntries => (int)Math.Min(LimitBytes / HeapBytesForDirectoryEntry, MostDirectoryEntries);

    /// <summary>Whether a setting or a container has given the limit, however high it is.</summary>
    public bool HasHardLimit { get; init; }

    /// <summary>The lower limit that leaves room for the native memory; null if the present one does.</summary>
    public long? SafeLimitBytes
    {
        get
        {
            bool hasOwnLimit = HasHardLimit || LimitBytes < HighLoadBytes;
            long room = Math.Max(HighLoadBytes - NativeBytes, HighLoadBytes / 2);
            return hasOwnLimit && room < LimitBytes ? room : null;
        }
    }

    /// <summary>Whether the container has no room for a full heap beside the native memory.</summary>
    public bool RisksKill => SafeLimitBytes is not null && LimitBytes + NativeBytes > HighLoadBytes / 9 * 10;

    /// <summary>Lowers the limit of this process's heap to <see cref="SafeLimitBytes"/>, and limits the states being written.</summary>
    /// <param name="silo">The services of the silo that asks for it.</param>
    /// <param name="keepsLimit">Whether the heap's limit stays.</param>
    /// <exception cref="ClusterException">The heap is larger already.</exception>
    public static void Protect(IServiceCollection silo, bool keepsLimit)
    {
        if (!keepsLimit) FitProcess();
        silo.TryAddSingleton(WriteLimiter.OfProcess ??= new WriteLimiter(OfProcess.LimitBytes));
    }

    private static void FitProcess()
    {
        if (OfProcess.SafeLimitBytes is not { } bytes) return;
        AppContext.SetData("GCHeapHardLimit", (ulong)bytes);
        try
        {
            GC.RefreshMemoryLimit();
        }
        catch (InvalidOperationException e)
        {
            throw new ClusterException(ClusterError.Configuration, FormattableString.Invariant(
                $"UseQuorleansHeapLimit cannot limit the heap to {bytes >> 20} MiB. {e.Message} Give the container more memory."));
        }
    }
}
