using Microsoft.Extensions.Time.Testing;
using Quorleans.Raft.Node;

namespace Quorleans.Cluster.Tests.Heap;

public sealed class LargeObjectRoomTests
{
    private const long MiB = 1 << 20;
    private readonly FakeHeap _heap = new(1536 * MiB);
    private readonly FakeTimeProvider _time = new();

    [Theory]
    [InlineData(1400, 900, 600, 600, 1, 0)]
    [InlineData(1400, 900, 600, 20, 0, 1)] // the large objects may be garbage
    [InlineData(1400, 900, 20, 20, 0, 0)] // small objects use the free regions
    [InlineData(1400, 1300, 600, 600, 0, 0)] // there is little to release
    [InlineData(1100, 700, 600, 600, 0, 0)] // the limit is far
    [InlineData(0, 900, 600, 600, 0, 0)] // there is no limit
    public void Memory_IsReleased_OnlyIfLargeObjectsNeedIt(int committed, int live, int large, int liveLarge, int releases, int collections)
    {
        LargeObjectRoom room = new(_heap, _time);
        for (int i = 0; i < 10; i++) room.Keep(Reading(committed, large, liveLarge), live * MiB);
        Assert.Equal((releases, collections), (_heap.Releases, _heap.FullCollections));
    }

    [Fact]
    public void BuffersThatComeAndGo_CauseOnePauseAMinute()
    {
        LargeObjectRoom room = new(_heap, _time);
        for (int second = 0; second < 170; second++)
        {
            int large = second % 2 == 0 ? 300 : 20;
            room.Keep(Reading(1400, large, large), 900 * MiB);
            _time.Advance(TimeSpan.FromSeconds(1));
        }

        Assert.Equal(3, _heap.Releases);
    }

    private static HeapReading Reading(int committed, int large, int liveLarge) =>
        new() { CommittedBytes = committed * MiB, LargeBytes = large * MiB, LiveLargeBytes = liveLarge * MiB };
}
