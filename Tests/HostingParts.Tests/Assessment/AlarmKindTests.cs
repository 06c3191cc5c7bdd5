using System.Diagnostics.Metrics;
using System.Text.RegularExpressions;
using Quorleans.Hosting;

namespace Quorleans.HostingParts.Tests.Assessment;

/// <summary>The table of alarms agrees with the manual and the status page's scripts, and the gauge exports it.</summary>
public sealed partial class AlarmKindTests
{
    private static readonly string[] Names = [.. AlarmKinds.All.Select(static kind => kind.Name)];

    private static readonly string[] Assessed =
        [.. from kind in AlarmKinds.All where kind.Source == AlarmSource.Assessment select kind.Name];

    [Fact]
    public void Names_AreDistinct() => Assert.Distinct(Names);

    [Fact]
    public void ManualsTableOfAlarms_HasExactlyTheKindsOfTheAssessment() =>
        Assert.Equal(Assessed.Order(), ReadColumn("docs/monitoring.md", "alarm").Order());

    [Fact]
    public void ManualsTablesOfFindings_HaveExactlyTheOtherKinds()
    {
        string[] listed = [.. ReadColumn("docs/monitoring.md", "finding"), .. ReadColumn("docs/checklist.md", "finding")];
        // The checklist also names the alarms that concern its items.
        Assert.Equal(Names.Except(Assessed).Order(), listed.Except(Assessed).Order());
    }

    [Fact]
    public void StatusPage_ComparesOnlyKnownKinds()
    {
        string folder = Path.Combine(FindRoot(), "Libraries/Hosting/Operations/Admin/Page");
        string[] compared =
        [
            .. from script in Directory.EnumerateFiles(folder, "*.js", SearchOption.AllDirectories)
            from Match comparison in KindsInScript().Matches(File.ReadAllText(script))
            from Capture name in comparison.Groups["name"].Captures
            select name.Value,
        ];
        Assert.Contains("no-leader", compared);
        Assert.Contains("no-spare-vote", compared);
        Assert.Empty(compared.Except(Names));
    }

    [Fact]
    public void Gauge_HasTheHighestLevelOfEachKind_WhileItsNodeKnowsTheAlarms()
    {
        const string node = nameof(AlarmKindTests);
        IReadOnlyList<ClusterAlarm>? alarms = null;
        Dictionary<string, int> levels = [];
        using MeterListener listener = new();
        listener.InstrumentPublished = static (instrument, self) =>
        {
            if (instrument.Name == "quorleans.alarm.level") self.EnableMeasurementEvents(instrument);
        };
        listener.SetMeasurementEventCallback<int>((_, level, tags, _) =>
        {
            if (tags is [{ Key: "node", Value: node }, { Key: "kind", Value: string kind }]) levels.Add(kind, level);
        });
        listener.Start();

        using (new AlarmMetrics(node, () => alarms))
        {
            Assert.Empty(Read());
            alarms = ReportedCluster.Healthy()
                .Change("n1", static replica => replica with { DiskDelayMs = 200 })
                .Change("n2", static replica => replica with { DiskHangs = true }).Assess().Alarms;
            Assert.Equal(["no-spare-vote 1", "slow-disk 2"], Read().Where(static level => !level.EndsWith('0')));
            alarms = ReportedCluster.Healthy().Assess().Alarms;
            Assert.Equal(Assessed.Select(static kind => $"{kind} 0").Order(), Read());
        }

        Assert.Empty(Read());

        string[] Read()
        {
            levels.Clear();
            listener.RecordObservableInstruments();
            return [.. levels.Select(static level => $"{level.Key} {level.Value}").Order()];
        }
    }

    /// <summary>The quoted words in one column of the page's first table that has this heading.</summary>
    private static IEnumerable<string> ReadColumn(string page, string heading)
    {
        string[][] table =
        [
            .. File.ReadLines(Path.Combine(FindRoot(), page)).Select(static line => line.Split('|', StringSplitOptions.TrimEntries))
                .SkipWhile(cells => !cells.Contains(heading)).TakeWhile(static cells => cells.Length > 1),
        ];
        int column = Array.IndexOf(table[0], heading);
        return table.SelectMany(cells => Quoted().Matches(cells[column])).Select(static word => word.Groups[1].Value);
    }

    private static string FindRoot()
    {
        string root = AppContext.BaseDirectory;
        while (!File.Exists(Path.Combine(root, "Orleans.sln"))) root = Path.GetDirectoryName(root)!;
        return root;
    }

    [GeneratedRegex("`([^`]+)`")]
    private static partial Regex Quoted();

    [GeneratedRegex(@"(?:(?:alarm|cause)\.kind [=!]== |Alarms = \[)(?:'(?<name>[^']+)'(?:, )?)+")]
    private static partial Regex KindsInScript();
}
