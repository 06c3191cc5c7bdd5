using Quorleans.Simulation;
using static Quorleans.Runs.Tests.Fixture;

namespace Quorleans.Runs.Tests;

/// <summary>The example of docs/internals/on-disk-runs.md. Later versions must read these bytes.</summary>
public sealed class FormatTests
{
    private const string Description = "01e0ce79da5c1cc1ca1772756e2d67312d303030303030303030303030303030317d007d1b0106090902012d";

    private const string Stored =
        "29000030787878787878787878787878787878787878787878787878787878787878787878aa226b06"
        + "39000010046361727404001407343202017401090003646f678a020800d609ab8f20d6542bfe44db605c251010000006000b000300b75a9d81"
        + "1b000020040055b63a090463617274040029390000010097f1ecf5";

    private const string CompressedDescription =
        "02e0ce79da5c1cc1ca1772756e2d67312d303030303030303030303030303030316f006f1b0106090902012d046361727403646f67";

    private const string Compressed =
        "1a0000b02128b52ffd202145000010787801000dc00233452241"
        + "3a000010046361727404001407343202017401090003646f678b0208001ad609ab8f20d6542bfe44db605c251010000006000b000300b0789791"
        + "1b000020040055b63a09046361727404001a3a000001002d375d6b";

    private static readonly Entries Example = new(StringComparer.Ordinal)
    {
        ["cart"] = new("42", 7, Expires: true),
        ["cat"] = new(null, 9),
        ["dog"] = new(new string('x', 33), 8),
    };

    [Theory]
    [InlineData(1, Description, Stored)]
    [InlineData(2, CompressedDescription, Compressed)]
    public void Example_IsWrittenAsDocumented(int format, string description, string stored)
    {
        var disk = new SimulatedDisk(1);
        using RunStore store = Store(disk);
        RunInfo info = Write(store, (RunFormat)format, Example)[0].Info;
        string actual = $"{Convert.ToHexStringLower(info.ToBytes())} {Convert.ToHexStringLower(disk.ReadAll(info.File))}";
        Assert.True(actual == $"{description} {stored}", actual);
    }

    [Theory]
    [InlineData(Description, Stored)]
    [InlineData(CompressedDescription, Compressed)]
    public void Example_IsRead_WithOtherOptions(string description, string stored)
    {
        var disk = new SimulatedDisk(1);
        int at = 0;
        var info = RunInfo.Read(Convert.FromHexString(description), ref at);
        using (Raft.Storage.IDiskFile file = disk.Create(info.File)) file.Write(0, Convert.FromHexString(stored));
        using RunStore store = Store(disk, new RunOptions());
        Run[] runs = [store.Open(info)];

        RunScrub.Verify(runs[0]);
        Assert.All(Example, pair => Assert.Equal(pair.Value, Find(runs, pair.Key)));
    }
}
