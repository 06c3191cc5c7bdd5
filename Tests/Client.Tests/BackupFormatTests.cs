using Quorleans.Hosting;
using Quorleans.Tests.Formats;

namespace Quorleans.Client.Tests;

/// <summary>The page about backups shows the bytes that the console writes.</summary>
public sealed class BackupFormatTests
{
    [Fact]
    public async Task Example_HasTheBytesThatTheProductWrites()
    {
        using MemoryStream backup = new();
        using BackupWriter writer = new(backup);
        await writer.AddAsync("a"u8.ToArray(), "1"u8.ToArray(), CancellationToken.None);
        await writer.FinishAsync(CancellationToken.None);
        FormatPage.Check("on-disk-backup.md", new Dictionary<string, byte[]> { ["backup"] = backup.ToArray() });
    }
}
