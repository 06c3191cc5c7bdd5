using System.Runtime.CompilerServices;
using Xunit;

namespace Quorleans.Raft.Tests;

/// <summary>One thread takes references while another forces garbage collections. A stale reference causes a missed release.</summary>
public sealed class AtomicTests
{
    private volatile Resource _newest = new();
    private volatile bool _isDone;
    private long _rounds;

    [Fact]
    public async Task Take_ReturnsAValidReference_WhileTheGarbageCollectorMovesTheObject()
    {
        Task<int> missed = Task.Factory.StartNew(
            CountMissedReleases, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
        for (int i = 0; i < 200; i++)
        {
            GC.KeepAlive(new byte[64]); // leaves a gap, so that the next object moves
            _newest = new Resource();
            long awaited = Volatile.Read(ref _rounds) + 100;
            while (Volatile.Read(ref _rounds) < awaited && !missed.IsCompleted) Thread.Yield();
            GC.Collect(0, GCCollectionMode.Forced, blocking: true, compacting: true);
        }

        _isDone = true;
        Assert.Equal(0, await missed);
    }

    // The JIT bug occurs only in optimized, fully interruptible code. The loop never runs, but makes the method fully interruptible.
    [MethodImpl(MethodImplOptions.NoInlining | MethodImplOptions.AggressiveOptimization)]
    private static void Release(Pin pin, int spins)
    {
        pin.Release();
        for (int i = 0; i < spins; i++) Thread.MemoryBarrier();
    }

    private int CountMissedReleases()
    {
        Pin pin = new();
        int missed = 0;
        for (; !_isDone; _rounds++)
        {
            Resource resource = _newest;
            pin.Hold(resource);
            Release(pin, spins: 0);
            if (resource.IsHeld) missed++;
        }

        return missed;
    }

    private sealed class Resource
    {
        internal bool IsHeld { get; set; }
    }

    /// <summary>Like <c>StatePin</c>, clears another field just before it takes the reference. The JIT bug needs that sequence.</summary>
    private sealed class Pin
    {
        private volatile object? _state;
        private Resource? _resource;

        internal void Hold(Resource resource) => (_state, _resource, resource.IsHeld) = (this, resource, true);

        [MethodImpl(MethodImplOptions.AggressiveInlining)]
        internal void Release()
        {
            _state = null;
            Atomic.Take(ref _resource)?.IsHeld = false;
        }
    }
}
