namespace Quorleans.Hosting.Tests;

public sealed class ContainerHeapTests
{
    private const long MiB = 1 << 20;

    [Theory]
    [InlineData(461)]
    [InlineData(512)]
    public void LimitOfNearlyTheWholeContainer_IsLoweredToo(long limit) =>
        Assert.Equal(310, new ContainerHeap(limit * MiB, 512 * MiB / 10 * 9) { HasHardLimit = true }.SafeLimitBytes / MiB);

    [Theory]
    [InlineData(256, 192, 115L, true)]
    [InlineData(512, 384, 310L, true)]
    [InlineData(512, 300, null, false)]
    [InlineData(768, 576, 541L, false)]
    [InlineData(1024, 768, null, false)]
    [InlineData(512, 512, null, false)]
    [InlineData(24_000, 384, null, false)]
    public void Heap_IsLoweredOnce_IfItsContainerLacksRoomForNativeMemory(long container, long limit, long? safeLimit, bool risksKill)
    {
        ContainerHeap heap = new(limit * MiB, container * MiB / 10 * 9);
        Assert.Equal(safeLimit, heap.SafeLimitBytes / MiB);
        Assert.Equal(risksKill, heap.RisksKill);

        ContainerHeap fitted = heap with { LimitBytes = heap.SafeLimitBytes ?? heap.LimitBytes };
        Assert.Null(fitted.SafeLimitBytes);
        Assert.False(fitted.RisksKill);
    }
}
