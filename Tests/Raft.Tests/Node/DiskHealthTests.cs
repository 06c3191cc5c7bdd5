using Quorleans.Raft.Node;
using Quorleans.Raft.Storage;
using Xunit;

namespace Quorleans.Raft.Tests.Node;

/// <summary>The operations of a real file interface, as the loop judges them. Ticks pass inside of each operation.</summary>
public sealed class DiskHealthTests
{
    private const int TickMs = 10;

    [Theory]
    [InlineData("read", 4 << 10, 200, true)]
    [InlineData("write", 4 << 10, 200, true)]
    [InlineData("sync", 4 << 10, 200, true)]
    [InlineData("sync", 4 << 10, 90, false)]
    [InlineData("sync", 16 << 20, 2_000, false)]
    [InlineData("sync", 16 << 20, 4_000, true)]
    [InlineData("rename", 0, 2_000, false)]
    [InlineData("rename", 0, 4_000, true)]
    public void Disk_IsSlow_WhenOperationsTakeLongForTheirSize(string operation, int bytes, int durationMs, bool isSlow)
    {
        DiskHealth? health = null;
        WatchedDisk disk = new(new TimedDisk(name =>
        {
            for (int ms = 0; name == operation && ms < durationMs; ms += TickMs) health!.Look(1);
        }));
        health = new DiskHealth(disk, TickMs);
        using IDiskFile file = disk.Open("file");
        byte[] data = new byte[bytes];
        for (int ms = 0; ms < 4_000; ms += durationMs)
        {
            file.Write(0, data);
            file.Sync();
            file.Read(0, data);
            disk.Rename("a", "b");
        }

        Assert.Equal(isSlow, health.RememberedMs > 0);
    }

    [Fact]
    public void Disk_IsNotSlow_WhenTheLoopHadNoCpuDuringItsOperations()
    {
        WatchedDisk disk = new(new TimedDisk(static _ => { }));
        DiskHealth health = new(disk, TickMs);
        for (int i = 0; i < 100; i++)
        {
            using WatchedDisk.Operation operation = disk.Begin();
            health.Look(1);
            health.Look(20);
        }

        Assert.Equal(0, health.RememberedMs);
    }

    private sealed class TimedDisk(Action<string> take) : IDisk, IDiskFile
    {
        public string Path => "timed";

        public string Name => "file";

        public long Length => 0;

        public IReadOnlyList<string> List() => [];

        public bool Exists(string name) => true;

        public IDiskFile Open(string name) => this;

        public IDiskFile Create(string name) => this;

        public IDiskFile Allocate(string name, long bytes) => this;

        public void Rename(string from, string to) => take("rename");

        public void Delete(string name) => take("delete");

        public void SyncDirectory() => take("directory");

        public int Read(long offset, Span<byte> destination)
        {
            take("read");
            return destination.Length;
        }

        public void Write(long offset, ReadOnlySpan<byte> source) => take("write");

        public void Sync() => take("sync");

        public void Dispose() => take("close");
    }
}
