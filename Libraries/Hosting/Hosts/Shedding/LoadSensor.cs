using Microsoft.Extensions.DependencyInjection;
using Quorleans.Clerk;

namespace Quorleans.Hosting.Shedding;

/// <summary>Measures the waiting in a process.</summary>
internal interface ILoadSensor
{
    /// <summary>Returns the latest figures, and starts the next measurements. Calls do not overlap.</summary>
    /// <param name="calls">The number of requests and calls that run or wait.</param>
    /// <param name="lateMs">The time for which the caller's timer has waited for the thread pool.</param>
    LoadSample Read(int calls, long lateMs);
}

/// <summary>Reads the thread pools, the Clerk and the heap.</summary>
/// <param name="silo">The silo's services. Orleans creates the call filters first, so each service is resolved at its first use.</param>
internal sealed class LoadSensor(IServiceProvider silo) : ILoadSensor
{
    // So few calls cannot flood another silo.
    private const int FewCalls = 32;

    private readonly PoolProbe _probe = new();
    private readonly OtherPools _others = new(silo, TimeProvider.System);
    private Task<long> _nextWait = Task.FromResult(0L);
    private long _lastWaitMs;

    /// <inheritdoc/>
    public LoadSample Read(int calls, long lateMs)
    {
        try
        {
            if (calls >= FewCalls) _others.Ask();
            return new LoadSample(Math.Max(lateMs, ReadPoolWaitMs()), _others.LongestWaitMs, ReadStoreWaitMs(), IsHeapFull());
        }
        catch (InvalidOperationException)
        {
            // The silo has not started, or its services are disposed. An exception in the limiter's timer would end the process.
            return default;
        }
    }

    private static bool IsHeapFull()
    {
        GCMemoryInfo last = GC.GetGCMemoryInfo();
        long fullBytes = last.TotalAvailableMemoryBytes / 5 * 4;
        if (last.HeapSizeBytes - last.FragmentedBytes < fullBytes) return false;

        // That size includes old garbage. Only a full collection finds the live objects.
        GCMemoryInfo blocking = GC.GetGCMemoryInfo(GCKind.FullBlocking);
        GCMemoryInfo background = GC.GetGCMemoryInfo(GCKind.Background);
        return (background.Index > blocking.Index ? background : blocking).PromotedBytes >= fullBytes;
    }

    private long ReadPoolWaitMs()
    {
        if (!_nextWait.IsCompletedSuccessfully) return Math.Max(_lastWaitMs, _probe.ElapsedMs);
        _lastWaitMs = _nextWait.Result;
        _nextWait = _probe.MeasureAsync();
        return _lastWaitMs;
    }

    private long ReadStoreWaitMs()
    {
        IClerk? clerk = silo.GetService<IClerk>();
        return (clerk is DeferredClerk deferred ? deferred.Opened : clerk) is OrleansClerk opened ? opened.LongestWaitMs : 0;
    }
}
