using System.Runtime.CompilerServices;
using Xunit;

namespace Quorleans.Raft.Tests;

public sealed class AtomicTests
{
    private volatile Resource _newest = new();
    private volatile bool _isDone;
    private long _rounds;

    [Fact]
    public async Task ATakenObject_IsFollowed_WhenACollectionMovesIt()
    {
        Task<int> missed = Task.Factory.StartNew(
            CountMissedReleases, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
        for (int i = 0; i < 200; i++)
        {
            GC.KeepAlive(new byte[64]); // leaves a gap, so that the next object moves
            _newest = new Resource();
            long inUse = Volatile.Read(ref _rounds) + 100;
            while (Volatile.Read(ref _rounds) < inUse && !missed.IsCompleted) Thread.Yield();
            GC.Collect(0, GCCollectionMode.Forced, blocking: true, compacting: true);
        }

        _isDone = true;
        Assert.Equal(0, await missed);
    }

    // The bug needs optimized code that a collection can interrupt at any instruction. A loop without calls causes that.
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

    /// <summary>Has the shape of the store's pin, whose release crashed.</summary>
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
