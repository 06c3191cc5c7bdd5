using CsCheck;
using Microsoft.Extensions.Logging.Abstractions;
using Quorleans.GrainInterfaces;
using Quorleans.Hosting;
using Quorleans.Tests.Shared;

namespace Quorleans.HostingParts.Tests.Events;

public sealed class JournalTests : IDisposable
{
    private readonly TestDirectory _folder = TestDirectory.OnDisk();

    public void Dispose() => _folder.Dispose();

    [Fact]
    public void File_KeepsTheNewestRecords_WithinItsBound_AcrossRestarts() => Gen.Int[0, 25].Array[1, 6].Sample(runs =>
    {
        string path = Path.Combine(_folder.Path, Path.GetRandomFileName());
        int count = 0;
        foreach (int added in runs)
        {
            RecordFile<ClusterEvent> file = Open(path);
            for (int i = 0; i < added; i++) file.Add(Event(count++));
            file.Save();
        }

        Assert.Equal(Enumerable.Range(0, count).TakeLast(10).Select(Event), Open(path).ToArray());
        Assert.All(new[] { path, path + ".old" }.Where(File.Exists), static file => Assert.InRange(File.ReadAllLines(file).Length, 1, 10));
    });

    [Fact]
    public void Damage_CostsOnlyItsLines_AndInventsNothing() => Gen.Select(Gen.Int[0, 9999], Gen.Byte, Gen.Bool).Sample((at, value, cuts) =>
    {
        string path = Path.Combine(_folder.Path, Path.GetRandomFileName());
        ClusterEvent[] written = [.. Enumerable.Range(1, 5).Select(Event)];
        RecordFile<ClusterEvent> file = Open(path);
        Array.ForEach(written, file.Add);
        file.Save();
        byte[] bytes = File.ReadAllBytes(path);
        at %= bytes.Length;
        bytes[at] = value;
        File.WriteAllBytes(path, cuts ? bytes[..at] : bytes);

        file = Open(path);
        ClusterEvent[] left = file.ToArray();
        Assert.Empty(left.Except(written));
        Assert.InRange(left.Length, cuts ? at * 5 / bytes.Length : 3, 5);
        file.Add(Event(6));
        file.Save();
        Assert.Equal([.. left, Event(6)], Open(path).ToArray());
    });

    [Fact]
    public void FullDisk_KeepsRecordsInMemory_UntilThereIsSpace()
    {
        using TestDirectory small = TestDirectory.OnSmallFileSystem(1);
        string ballast = small.Fill();
        CheckFailure(small.Path, () => File.Delete(ballast));
    }

    [Fact]
    public void FileInPlaceOfTheFolder_KeepsRecordsInMemory_UntilItIsGone()
    {
        string obstacle = Path.Combine(_folder.Path, NodeJournal.Folder);
        File.WriteAllText(obstacle, "");
        CheckFailure(_folder.Path, () => File.Delete(obstacle));
    }

    [Theory]
    [InlineData("events", 0, 1, 1)]
    [InlineData("samples", 1, 0, 1)]
    public void UnwritableFile_DoesNotBlockTheOthers(string file, int events, int samples, int copies)
    {
        DirectoryInfo obstacle = Directory.CreateDirectory(Path.Combine(_folder.Path, NodeJournal.Folder, file));
        NodeJournal journal = OpenJournal(_folder.Path);
        journal.Add(Event(1));
        journal.Add(new NodeSample { Node = "n1" });
        journal.Copy([new NodeSample { Node = "n2" }]);
        Assert.Equal((events, samples, copies), SaveAndCount());
        obstacle.Delete();
        Assert.Equal((1, 1, 1), SaveAndCount());

        (int, int, int) SaveAndCount()
        {
            journal.Save();
            NodeJournal stored = OpenJournal(_folder.Path);
            return (stored.ReadEvents().Length, stored.ReadSamples(0).Length, stored.ReadCopies(0, []).Length);
        }
    }

    [Fact]
    public void Copies_AreKeptOnce_AndOnlyOfOtherNodes()
    {
        NodeJournal journal = OpenJournal(_folder.Path);
        NodeSample sample = new() { Node = "n2", TimeMs = 10_000 };
        journal.Copy([sample, sample with { Node = "n1" }]);
        journal.Copy([sample, sample with { TimeMs = 20_000 }]);
        Assert.Equal([10_000, 20_000], journal.ReadCopies(0, []).Select(static copy => copy.TimeMs));
        Assert.Empty(journal.ReadCopies(0, except: ["n2"]));
    }

    [Fact]
    public void Start_TellsAStopFromACrash()
    {
        NodeJournal journal = OpenJournal(_folder.Path);
        journal.Add(RunEvents.Start(journal, "1", 1000));
        journal.Add(new NodeSample { Node = "n1", TimeMs = 10_000 });
        Assert.EndsWith("up to 40 s after it ended without a recorded stop.", RunEvents.Start(journal, "1", 60_000).Text);
        journal.Add(RunEvents.Stop("n1", 25_000));
        Assert.EndsWith("35 s after its stop.", RunEvents.Start(journal, "1", 60_000).Text);
    }

    [Fact]
    public void FilesOfTheFirstFormat_StayReadable()
    {
        NodeJournal journal = OpenJournal(Path.Combine(FormatTests.TestData(), "history-1"));
        Assert.True(journal.ReadEvents() is
            [{ Alarm: "no-spare-vote" }, { TimeMs: 1798833723095, Kind: "leader", State: "11", Node: "n2", Group: "g1" }, _]);
        Assert.True(journal.ReadSamples(0) is [{ Reads: 1, LatencyP99Us: 131072, NodesUp: 3, Leaderless: ["ctl"], Served: [_, _] }, _, _]);
        Assert.Equal(3, journal.ReadCopies(0, []).Length);
    }

    private static void CheckFailure(string folder, Action repair)
    {
        NodeJournal journal = OpenJournal(folder);
        journal.Add(Event(1));
        journal.Save();
        Assert.Equal([Event(1)], journal.ReadEvents());
        Assert.Empty(OpenJournal(folder).ReadEvents());
        repair();
        journal.Save();
        Assert.Equal([Event(1)], OpenJournal(folder).ReadEvents());
    }

    private static NodeJournal OpenJournal(string folder) => new("n1", folder, NullLogger.Instance);

    private static ClusterEvent Event(int number) => new() { TimeMs = number, Kind = "test", Subject = "s", Text = "é\n", Shard = 0 };

    private static RecordFile<ClusterEvent> Open(string path)
    {
        RecordFile<ClusterEvent> file = new(path, capacity: 10);
        file.Load();
        return file;
    }
}
