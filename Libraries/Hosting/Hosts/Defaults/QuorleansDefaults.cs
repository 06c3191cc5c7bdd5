using System.Diagnostics.CodeAnalysis;

namespace Orleans.Hosting;

/// <summary>
/// The settings that a release of Quorleans recommends, for <see cref="QuorleansDefaultsExtensions.UseQuorleansDefaults"/>. The meaning of
/// a named release never changes. Turn a part off with <c>QuorleansDefaults.V0_11 with { Placement = false }</c>.
/// </summary>
public sealed record QuorleansDefaults
{
    private QuorleansDefaults()
    {
    }

    /// <summary>The recommendations of version 0.11.</summary>
    [SuppressMessage("Naming", "CA1707", Justification = "The underscore stands for the dot of a version.")]
    public static QuorleansDefaults V0_11 { get; } = new()
    {
        Placement = true, LoadShedding = true, HeapLimit = true, DirectoryCache = true, FailureDetection = true,
    };

    /// <summary>
    /// Whether to apply <see cref="QuorleansHostingExtensions.UseQuorleansPlacement"/>. It is left out if the application has its own
    /// default strategy or resolver of strategies, or uses Orleans' rebalancer or repartitioner.
    /// </summary>
    public bool Placement { get; init; }

    /// <summary>Whether to apply <see cref="QuorleansHostingExtensions.UseQuorleansLoadShedding"/>.</summary>
    public bool LoadShedding { get; init; }

    /// <summary>
    /// Whether to apply <see cref="QuorleansHostingExtensions.UseQuorleansHeapLimit"/>. A limit that the application has set stays.
    /// </summary>
    public bool HeapLimit { get; init; }

    /// <summary>Whether to limit the cache of Orleans' grain directory to about 5 % of the heap.</summary>
    public bool DirectoryCache { get; init; }

    /// <summary>
    /// Whether to apply <see cref="QuorleansHostingExtensions.UseQuorleansFailureDetection"/>. It is left out in the environment
    /// Development, because a process that waits at a breakpoint would be evicted.
    /// </summary>
    public bool FailureDetection { get; init; }
}
