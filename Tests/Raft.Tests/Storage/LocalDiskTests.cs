using System.Diagnostics;
using Quorleans.Raft.Storage;
using Quorleans.Tests.Shared;
using Xunit;
using static Quorleans.Raft.Tests.WalHarness;

namespace Quorleans.Raft.Tests;

/// <summary>Real files, by the calls of each operating system. Similar calls of Linux replace those of macOS and Windows.</summary>
public abstract class LocalDiskTests : IDisposable
{
    private static readonly Guid Cluster = new("11111111-2222-3333-4444-555555555555");
    private readonly TemporaryDirectory _temporary = new();

    protected LocalDiskTests(bool isOffered) => Assert.SkipUnless(isOffered, "This system has no such calls.");

    private protected abstract SystemFiles Files { get; }

    private protected LocalDisk Disk => new(_temporary.Path, Files);

    private protected string FileOf(string name) => _temporary.File(name);

    public void Dispose()
    {
        _temporary.Dispose();
        GC.SuppressFinalize(this);
    }

    [Fact]
    public void DataDirectory_IsLocked_UntilItIsGivenFree()
    {
        string path = FileOf("n1");
        using (NodeDirectory.Open(path, "n1", Cluster, Files))
        {
            NodeDirectoryException refused = Assert.Throws<NodeDirectoryException>(() => NodeDirectory.Open(path, "n1", Cluster, Files));
            Assert.Equal(NodeDirectoryError.Locked, refused.Error);
            // Also for a program that locks as the others do: flock(1) ends with status 1 when it cannot have the lock.
            if (OperatingSystem.IsLinux()) Assert.Equal(1, TryLock(path));
        }

        if (OperatingSystem.IsLinux()) Assert.Equal(0, TryLock(path));
        NodeDirectory.Open(path, "n1", Cluster, Files).Dispose();
    }

    private static int TryLock(string directory)
    {
        using Process flock = Process.Start("flock", ["-n", Path.Combine(directory, "node.lock"), "true"]);
        flock.WaitForExit();
        return flock.ExitCode;
    }

    [Fact]
    public void FilesAreCreatedRenamedListedAndDeleted()
    {
        using (IDiskFile file = Disk.Create("b"))
        {
            file.Write(5, "hello"u8);
            file.Sync();
            Assert.Equal(10, file.Length);
        }

        Disk.Create("a").Dispose();
        Disk.Rename("b", "a");
        Disk.SyncDirectory();
        Assert.Equal(["a"], Disk.List());
        byte[] read = new byte[20];
        using (IDiskFile file = Disk.Open("a")) Assert.Equal(5, file.Read(5, read));
        Assert.Equal("hello"u8, read.AsSpan(0, 5));
        Disk.Delete("a");
        Disk.Delete("a");
        Assert.False(Disk.Exists("a"));
        Assert.Equal("open", Assert.Throws<DiskException>(() => Disk.Open("a")).Operation);
        Assert.Throws<ArgumentException>(() => Disk.Open("../a"));
    }

    [Fact]
    public void NewData_IsForItsOwnerAlone_AndExistingDataKeepsItsMode()
    {
        string path = FileOf("n1"), file = Path.Combine(path, "a");
        using (NodeDirectory created = NodeDirectory.Open(path, "n1", Cluster, Files))
        {
            created.Disk.Create("a").Dispose();
            created.Disk.Allocate("b", 1).Dispose();
            Assert.Equal("700", FileModes.Of(path));
            Assert.Empty(FileModes.FindShared(path));
        }

        FileModes.Set(path, "750");
        FileModes.Set(file, "640");
        using NodeDirectory opened = NodeDirectory.Open(path, "n1", Cluster, Files);
        opened.Disk.Create("a").Dispose();
        opened.Disk.Rename("b", "a");
        Assert.Equal(("750", "640"), (FileModes.Of(path), FileModes.Of(file)));
    }

    [Fact]
    public void AnError_HasTheNumberOfUnix_NotThatOfWindows()
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "The test uses the error numbers of Linux.");
        Directory.CreateDirectory(FileOf("folder"));
        (int Errno, Action Fail)[] cases =
        [
            (2, () => Disk.Open("missing")), (2, () => new LocalDisk(FileOf("missing"), Files).List()),
            (2, () => new LocalDisk(FileOf("missing"), Files).Create("a")), (36, () => Disk.Create(new string('a', 300))),
            // .NET reports this as a missing permission, which root could not cause otherwise.
            (13, () => Disk.Open("folder")),
        ];
        Assert.All(cases, static one => Assert.Equal(one.Errno, Assert.Throws<DiskException>(one.Fail).Errno));
        Assert.Equal(1, Files.Translate("delete", "a", new UnauthorizedAccessException("", new IOException("", 1))).Errno);
        Assert.Equal("open of 'a' failed: Permission denied (errno 13).",
            Files.Translate("open", "a", new UnauthorizedAccessException()).Message);
    }

    [Fact]
    public void AllocateGivesZeros()
    {
        using IDiskFile file = Disk.Allocate("z", 3_000_000);
        Assert.Equal(3_000_000, file.Length);
        byte[] bytes = new byte[4096];
        Assert.Equal(4096, file.Read(2_990_000, bytes));
        Assert.True(bytes.AsSpan().IndexOfAnyExcept((byte)0) < 0);
    }

    [Fact]
    public void FullDiskIsItsOwnError_AndLeavesNothing()
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "/dev/full is Linux's.");
        File.CreateSymbolicLink(_temporary.File("full"), "/dev/full");
        using IDiskFile file = Disk.Open("full");
        Assert.Throws<DiskFullException>(() => file.Write(0, [1, 2, 3]));
    }

    [Theory]
    [InlineData("open", true)]
    [InlineData("fsync", false)]
    public void TooManyOpenFiles_AreNoFailureOfTheDisk(string operation, bool isTemporary)
    {
        Assert.SkipWhen(OperatingSystem.IsWindows() || Files is PortableFiles, "The test uses an error number of Unix.");
        Assert.Equal(isTemporary, Files.Translate(operation, "a", new IOException("Too many open files", 24)) is FileUnavailableException);
    }

    [Fact]
    public async Task LogOnARealDisk_SurvivesReopening()
    {
        const int Batches = 300;
        WalOptions options = Options(256 << 10);
        using (LogThread thread = new("n1"))
        {
            using WriteAheadLog log = WriteAheadLog.Open(Disk, options, thread, out LogRecovery recovery);
            Assert.True(recovery.IsEmpty);
            LogGroup group = log.OpenGroup(new GroupId("g1", 1), new MemberId(1), Three);
            using SemaphoreSlim signal = new(0);
            log.Completed = _ => signal.Release();
            for (int i = 1; i <= Batches; i++)
            {
                log.AppendEntries(group, Entries(i, 1, payload: 128));
                long sequence = log.PendingSequence;
                while (!log.TryFlush()) Assert.True(await signal.WaitAsync(TimeSpan.FromSeconds(10), TestContext.Current.CancellationToken));
                while (log.DurableSequence < sequence) Assert.True(await signal.WaitAsync(TimeSpan.FromSeconds(10), TestContext.Current.CancellationToken));
                if (i % 20 == 0) log.SnapshotTaken(group, Snapshot(i - 3), "s", installed: false);
            }

            Assert.True(log.Statistics.Segments > 3);
            Assert.Equal(log.Statistics.Batches, log.Statistics.Syncs);
            Assert.Equal(log.Statistics.Syncs, log.Statistics.SyncLatency.Count);
            Assert.Equal(TimeSpan.Zero, log.Statistics.InFlightFor);
            thread.Dispose();
        }

        using LogThread again = new("n1");
        using WriteAheadLog reopened = WriteAheadLog.Open(Disk, options, again, out LogRecovery found);
        Assert.Null(found.Corruption);
        Assert.Equal(Batches, found.Groups[0].Log.LastIndex.Value);

        // The last compaction was never flushed.
        Assert.Equal(Batches - 20 - 3, found.Groups[0].Snapshot!.Index.Value);
        again.Dispose();
    }
}

public sealed class LinuxDiskTests() : LocalDiskTests(OperatingSystem.IsLinux())
{
    private protected override SystemFiles Files { get; } = new LinuxFiles();

    [Fact]
    public void SyncErrorsAreThrown_UnlikeByTheRuntime()
    {
        // A device that cannot be synced: the system call fails with EINVAL.
        Assert.SkipUnless(OperatingSystem.IsLinux(), "/dev/full is Linux's.");
        File.CreateSymbolicLink(FileOf("full"), "/dev/full");
        using IDiskFile file = Disk.Open("full");
        DiskException failed = Assert.Throws<DiskException>(file.Sync);
        Assert.Equal(("fdatasync", 22), (failed.Operation, failed.Errno));
        Assert.Contains("/full", failed.Message, StringComparison.Ordinal);
    }
}

public sealed class MacDiskTests() : LocalDiskTests(OperatingSystem.IsLinux() || OperatingSystem.IsMacOS())
{
    private protected override SystemFiles Files { get; } = new MacFiles();

    [Fact]
    public void FileSystemWithoutFullSync_GetsAnOrdinaryOne()
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "/dev/full is Linux's.");
        File.CreateSymbolicLink(FileOf("full"), "/dev/full");
        using IDiskFile file = Disk.Open("full");
        Assert.Equal("fsync", Assert.Throws<DiskException>(file.Sync).Operation);
    }
}

public sealed class PortableDiskTests() : LocalDiskTests(isOffered: true)
{
    private protected override SystemFiles Files { get; } = new PortableFiles();
}
