using Quorleans.Simulation;
using static Quorleans.Runs.Tests.Fixture;

namespace Quorleans.Runs.Tests;

/// <summary>The example of docs/on-disk-runs.md. Later versions must read these bytes.</summary>
public sealed class FormatTests
{
    private const string Description = "01e0ce79da5c1cc1ca1772756e2d67312d303030303030303030303030303030317d007d1b0106090902012d";

    private const string Stored =
        "29000030787878787878787878787878787878787878787878787878787878787878787878aa226b06"
        + "39000010046361727404001407343202017401090003646f678a020800d609ab8f20d6542bfe44db605c251010000006000b000300b75a9d81"
        + "1b000020040055b63a090463617274040029390000010097f1ecf5";

    private static readonly Entries Example = new(StringComparer.Ordinal)
    {
        ["cart"] = new("42", 7, Expires: true),
        ["cat"] = new(null, 9),
        ["dog"] = new(new string('x', 33), 8),
    };

    [Fact]
    public void Example_IsWrittenAsDocumented()
    {
        var disk = new SimulatedDisk(1);
        using RunStore store = Store(disk);
        RunInfo info = Write(store, Example)[0].Info;
        string actual = $"{Convert.ToHexStringLower(info.ToBytes())} {Convert.ToHexStringLower(disk.ReadAll(info.File))}";
        Assert.True(actual == $"{Description} {Stored}", actual);
    }

    [Fact]
    public void Example_IsRead_WithOtherOptions()
    {
        var disk = new SimulatedDisk(1);
        int at = 0;
        var info = RunInfo.Read(Convert.FromHexString(Description), ref at);
        using (Raft.Storage.IDiskFile file = disk.Create(info.File)) file.Write(0, Convert.FromHexString(Stored));
        using RunStore store = Store(disk, new RunOptions());
        Run[] runs = [store.Open(info)];

        RunScrub.Verify(runs[0]);
        Assert.All(Example, pair => Assert.Equal(pair.Value, Find(runs, pair.Key)));
    }
}
