using Quorleans.Tests.Shared;
using Quorleans.Tests.Shared.Capacity;

namespace Quorleans.Processes.Tests;

/// <summary>A small version of <c>Benchmarks -- capacity</c>.</summary>
public sealed class CapacityTests(ITestOutputHelper output)
{
    private const long HeapBytes = 192 << 20, DataBytes = 3 * HeapBytes;

    [Fact, Slow]
    public async Task DataThreeTimesTheHeap_IsReadBackInFull_AfterOverwritesAndAKill()
    {
        using TestDirectory folder = TestDirectory.OnDisk();
        KnownData data = new(DataBytes, valueBytes: 3000);
        await using CapacityNode node =
            new(folder.Path, Programs.Silo, HeapBytes, data, line => output.WriteLine(FormattableString.Invariant(line)))
            {
                OperationTimeout = TimeSpan.FromMinutes(3),
            };

        CapacityResult result = await node.RunAsync(TestContext.Current.CancellationToken);

        Assert.Equal(data.Keys, result.Steps.Single(static step => step.Name == "read back").Keys);
        Assert.InRange(node.PeakResidentBytes, 1, DataBytes);
        Assert.InRange(node.PeakDiskBytes, DataBytes, 3 * DataBytes);
    }
}
