using CsCheck;
using Microsoft.Extensions.Time.Testing;
using Quorleans.Raft.Node;

namespace Quorleans.Cluster.Tests.Heap;

public sealed class HeapGovernorTests
{
    private const long MiB = 1 << 20;

    [Fact]
    public void IdleStoreThatHasYielded_StartsNoCollections_UntilItIsUsed()
    {
        Model process = new(768 * MiB);
        process.Heap.ApplicationBytes = 400 * MiB;
        process.Wait();
        int before = process.Heap.FullCollections;
        process.Run(steps: 3000);
        Assert.Equal(before, process.Heap.FullCollections);

        long budget = process.NodeBudget;
        process.NodeBudget = process.StoreBytes - (2 * MiB);
        process.Run(steps: 1);
        process.NodeBudget = budget;
        process.Run(steps: 2);
        Assert.Equal(before + 1, process.Heap.FullCollections);
    }

    [Fact, Slow]
    public void GrowingApplication_GetsSeventyPercent_AndTheStoreGrowsBack() =>
        Gen.Select(Gen.Int[384, 32_768], Gen.Int[1, 5], Gen.Int[1, 10]).Sample(static (mebibytes, nodes, permilleInStep) =>
        {
            long limit = mebibytes * MiB;
            Model process = new(limit, nodes);
            while (process.Heap.ApplicationBytes < limit / 100 * 70)
            {
                process.Heap.ApplicationBytes += limit / 1000 * permilleInStep;
                process.Run(steps: 1);
                Assert.InRange(process.Heap.ApplicationBytes + process.StoreBytes, 0, limit / 100 * 88);
            }

            process.Heap.ApplicationBytes = 0;
            process.Wait();
            Assert.Equal(process.NodeBudget * nodes, process.StoreBytes);
            Assert.Null(process.Governor.Allowance.Shortage);
        }, iter: 5000);

    [Fact]
    public void HeapWithRoom_GetsNoFullCollection_HoweverMuchYoungGarbageItHas()
    {
        Model process = new(768 * MiB);
        process.Heap.ApplicationBytes = 150 * MiB;
        process.Heap.YoungGarbageBytes = 300 * MiB;
        process.Wait();
        Assert.Equal(0, process.Heap.FullCollections);
        Assert.Equal(process.NodeBudget, process.StoreBytes);
    }

    [Fact]
    public void Shortage_CausesNoStormOfCollections_AndEndsOnlyWithAMargin()
    {
        Model process = new(768 * MiB);
        process.Heap.ApplicationBytes = 650 * MiB;
        process.Run(steps: 250);
        Assert.Equal(2, process.Heap.FullCollections);
        Assert.Equal(new HeapShortage(650 * MiB, 768 * MiB), process.Governor.Allowance.Shortage);

        process.Heap.ApplicationBytes = 480 * MiB;
        process.Wait();
        Assert.NotNull(process.Governor.Allowance.Shortage);
        process.Heap.ApplicationBytes = 350 * MiB;
        process.Wait();
        Assert.Equal(new HeapAllowance(186 * MiB, Shortage: null), process.Governor.Allowance);
    }

    [Fact]
    public void LogThatIsDroppedDuringACollection_DoesNotCountAsTheApplications()
    {
        Model process = new(768 * MiB);
        process.Heap.ApplicationBytes = 350 * MiB;
        process.Heap.IsSlow = true;
        process.Run(steps: 5);
        process.NodeBudget = 50 * MiB;
        process.Run(steps: 5);
        process.Heap.IsSlow = false;
        process.Run(steps: 1);
        Assert.Equal(186 * MiB, process.Governor.Allowance.Bytes);
    }

    [Fact]
    public void OneHighReading_ShrinksTheStore_ButIsNoShortage()
    {
        Model process = new(768 * MiB);
        process.Heap.ApplicationBytes = 600 * MiB;
        process.Heap.BeginFullCollection();
        process.Heap.ApplicationBytes = 100 * MiB;
        process.Run(steps: 1);
        Assert.Equal(new HeapAllowance(768 * MiB / 20, Shortage: null), process.Governor.Allowance);
        process.Run(steps: 1);
        Assert.Equal(process.NodeBudget, process.StoreBytes);
    }

    [Fact]
    public void NativeMemory_ShrinksTheStore_UntilItIsFreed()
    {
        Model process = new(768 * MiB);
        process.Heap.ApplicationBytes = 100 * MiB;
        process.Heap.RoomBytes = 400 * MiB;
        process.Heap.BeginFullCollection();
        process.Run(steps: 1);
        Assert.Equal(new HeapAllowance(108 * MiB, Shortage: null), process.Governor.Allowance);

        process.Heap.RoomBytes = 200 * MiB;
        process.Wait();
        Assert.Equal(new HeapShortage(100 * MiB, 200 * MiB), process.Governor.Allowance.Shortage);

        process.Heap.RoomBytes = 900 * MiB;
        process.Wait();
        Assert.Equal(new HeapAllowance(436 * MiB, Shortage: null), process.Governor.Allowance);
    }

    /// <summary>A process whose nodes take all the memory that they may.</summary>
    private sealed class Model
    {
        private readonly FakeTimeProvider _time = new();
        private readonly long[] _used;

        public Model(long limitBytes, int nodes = 1)
        {
            _used = new long[nodes];
            NodeBudget = limitBytes / 5 * 2 / nodes;
            Heap = new FakeHeap(limitBytes) { StoreBytes = () => StoreBytes };
            Governor = new HeapGovernor(Heap, _time);
            Run(steps: 2);
        }

        public FakeHeap Heap { get; }

        public HeapGovernor Governor { get; }

        public long NodeBudget { get; set; }

        public long StoreBytes => _used.Sum();

        public void Run(int steps)
        {
            for (int step = 0; step < steps; step++)
            {
                _time.Advance(TimeSpan.FromMilliseconds(100));
                for (int node = 0; node < _used.Length; node++)
                    _used[node] = Math.Min(NodeBudget, Governor.Report(node, _used[node], NodeBudget).Bytes);
            }
        }

        public void Wait()
        {
            Run(steps: 3);
            _time.Advance(TimeSpan.FromMinutes(10));
            Run(steps: 3);
        }
    }
}
