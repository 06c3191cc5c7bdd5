using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using Quorleans.Hosting;
using Quorleans.Providers.Storage;

namespace Quorleans.Testing;

/// <summary>The faults that a test has set for one cluster. Its silos read them from memory, so no message can set one.</summary>
internal sealed class ClusterFaults : IWriteInterceptor
{
    private static readonly ConditionalWeakTable<TestNodes, ClusterFaults> All = [];
    private readonly List<WriteFault> _writes = [];

    /// <summary>The silos that are isolated or have crashed.</summary>
    public ConcurrentDictionary<SiloAddress, Outage> Outages { get; } = [];

    /// <summary>Returns the faults of a cluster.</summary>
    public static ClusterFaults Of(TestNodes cluster) => All.GetValue(cluster, static _ => new ClusterFaults());

    /// <summary>Adds a fault after the grain's earlier ones.</summary>
    public void Add(WriteFault fault)
    {
        lock (_writes) _writes.Add(fault);
    }

    /// <summary>Removes a fault, if it still waits.</summary>
    public void Remove(WriteFault fault)
    {
        lock (_writes) _writes.Remove(fault);
    }

    /// <inheritdoc/>
    public async Task<long?> SendAsync(StateKey key, Func<Task<long?>> send)
    {
        WriteFault? fault;
        lock (_writes) fault = _writes.Find(one => one.Concerns(key));
        if (fault is null) return await send().ConfigureAwait(false);
        if (fault.Failure == WriteFailure.BeforeCommit)
        {
            if (TryTake(fault)) throw new InterceptedWriteException(wasSent: false, "The test has failed the write before its commit.");
            // A concurrent write of the grain has taken this fault.
            return await SendAsync(key, send).ConfigureAwait(false);
        }

        // An attempt whose condition was false has committed nothing, so the fault waits for the next one.
        long? version = await send().ConfigureAwait(false);
        if (version is not null && TryTake(fault))
            throw new InterceptedWriteException(wasSent: true, "The test has failed the write after its commit.");
        return version;
    }

    private bool TryTake(WriteFault fault)
    {
        lock (_writes)
        {
            if (!_writes.Remove(fault)) return false;
            fault.HasOccurred = true;
            return true;
        }
    }
}

/// <summary>The traffic that a silo has lost.</summary>
internal enum Outage
{
    /// <summary>The silo is connected.</summary>
    None,

    /// <summary>It has lost the store's traffic.</summary>
    Isolated,

    /// <summary>It has lost the application's grain calls, too.</summary>
    Crashed,
}
