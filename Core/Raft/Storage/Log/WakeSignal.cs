using System.Runtime.InteropServices;

namespace Quorleans.Raft.Storage;

/// <summary>Wakes one waiting thread. <see cref="Wait"/> returns once for each <see cref="Post"/>, and never spins.</summary>
/// <remarks>
/// On Linux this is a semaphore of the C library, which costs one system call at each end. A thread that a monitor wakes often runs before the monitor is
/// free again, and then sleeps a second time. <see cref="SemaphoreSlim"/> spins before it waits.
/// </remarks>
internal sealed partial class WakeSignal
{
    private const int Eintr = 4, SemaphoreWords = 16; // sem_t has 32 bytes in glibc and musl

    // A pinned array, because the kernel knows a semaphore by its address. The semaphore has no other resources.
    private readonly long[]? _semaphore;
    private readonly object _monitor = new();
    private int _posts;

    /// <summary>Creates a signal for this system.</summary>
    public WakeSignal() : this(isNative: OperatingSystem.IsLinux())
    {
    }

    /// <summary>Creates a signal.</summary>
    /// <param name="isNative">Whether to use the C library, or else a monitor.</param>
    internal WakeSignal(bool isNative)
    {
        if (!isNative) return;
        long[] semaphore = GC.AllocateArray<long>(SemaphoreWords, pinned: true);
        if (SemInit(semaphore, shared: 0, value: 0) == 0) _semaphore = semaphore;
    }

    /// <summary>Ends one wait, now or later. May be called on any thread.</summary>
    public void Post()
    {
        if (_semaphore is not null)
        {
            Invariant.Check(SemPost(_semaphore) == 0, "sem_post failed.");
            return;
        }

        lock (_monitor)
        {
            _posts++;
            Monitor.Pulse(_monitor);
        }
    }

    /// <summary>Waits for a post.</summary>
    public void Wait()
    {
        if (_semaphore is not null)
        {
            while (SemWait(_semaphore) != 0) Invariant.Check(Marshal.GetLastPInvokeError() == Eintr, "sem_wait failed.");
            return;
        }

        lock (_monitor)
        {
            while (_posts == 0) Monitor.Wait(_monitor);
            _posts--;
        }
    }

    [LibraryImport("libc", EntryPoint = "sem_init")]
    private static partial int SemInit(Span<long> semaphore, int shared, uint value);

    [LibraryImport("libc", EntryPoint = "sem_post")]
    private static partial int SemPost(Span<long> semaphore);

    [LibraryImport("libc", EntryPoint = "sem_wait", SetLastError = true)]
    private static partial int SemWait(Span<long> semaphore);
}
