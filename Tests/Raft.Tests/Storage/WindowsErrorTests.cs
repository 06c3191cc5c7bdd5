using Quorleans.Raft.Storage;
using Xunit;

namespace Quorleans.Raft.Tests;

/// <summary>The error numbers of Windows, on every system.</summary>
public sealed class WindowsErrorTests
{
    private const int AccessDenied = 5, SharingViolation = 32, DeviceError = 1117;
    private readonly PortableFiles _files = new(hasWindowsErrors: true);
    private readonly List<int> _pauses = [];

    [Fact]
    public void ARename_WaitsForAVirusScanner()
    {
        Queue<int> results = new([AccessDenied, SharingViolation, 0]);
        _files.Rename("a", results.Dequeue, _pauses.Add);
        Assert.Empty(results);
        Assert.Equal([1, 2], _pauses);
    }

    [Fact]
    public void AFileThatStaysOpen_IsNoFailureOfTheDisk()
    {
        Assert.Throws<FileUnavailableException>(() => _files.Rename("a", static () => AccessDenied, _pauses.Add));
        Assert.Equal(511, _pauses.Sum());
        Assert.IsType<FileUnavailableException>(_files.Translate("delete", "a", new UnauthorizedAccessException()));
        Assert.IsType<DiskException>(_files.Translate("open", "a", new UnauthorizedAccessException()));
    }

    [Fact]
    public void AnErrorOfTheDevice_IsNotRetried()
    {
        Assert.Throws<DiskException>(() => _files.Rename("a", static () => DeviceError, _pauses.Add));
        Assert.Empty(_pauses);
    }
}
