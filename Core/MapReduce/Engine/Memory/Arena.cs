using System.Runtime.InteropServices;

namespace Quorleans.MapReduce.Engine;

/// <summary>
/// Memory outside the managed heap. The garbage collector neither clears nor moves it, and unused pages take no memory.
/// It uses huge pages if the system has them, because tasks access it in random order. Not thread-safe; not cleared.
/// </summary>
internal sealed unsafe partial class Arena : IDisposable
{
    private const long HugePage = 2 << 20;

    // Long enough that the system's allocator maps it by itself and unmaps it when it is freed, instead of keeping it in its heap.
    private const long Shortest = 64 << 20;
    private const int AdviseHugePages = 14;
    private byte* _start;
    private long _low;
    private long _high;

    /// <param name="bytes">The minimum length.</param>
    /// <exception cref="OutOfMemoryException">The system has not enough memory.</exception>
    public Arena(long bytes)
    {
        Bytes = WholePages(Math.Max(bytes, Shortest));
        _start = (byte*)NativeMemory.AlignedAlloc((nuint)Bytes, (nuint)HugePage);

        // A system without huge pages refuses; then the pages are small.
        if (OperatingSystem.IsLinux()) _ = Advise(_start, (nuint)Bytes, AdviseHugePages);
    }

    /// <summary>Its length in bytes.</summary>
    public long Bytes { get; }

    /// <summary>The number of bytes that were ever written to. Only these take memory.</summary>
    public long Touched => Math.Min(Bytes, _low + _high);

    /// <summary>Its first byte.</summary>
    public byte* Start => _start != null ? _start : throw new ObjectDisposedException(nameof(Arena));

    /// <summary>The memory that is used when a number of bytes are written to: whole pages.</summary>
    public static long WholePages(long bytes) => (bytes + HugePage - 1) / HugePage * HugePage;

    /// <summary>Records how many bytes were written at its beginning and at its end.</summary>
    public void Touch(long low, long high = 0)
    {
        _low = Math.Max(_low, low);
        _high = Math.Max(_high, high);
    }

    /// <summary>Gives the memory back to the system.</summary>
    public void Dispose()
    {
        NativeMemory.AlignedFree(_start);
        _start = null;
    }

    [LibraryImport("libc", EntryPoint = "madvise")]
    private static partial int Advise(void* start, nuint bytes, int advice);
}
