using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using Quorleans.Clerk;
using Quorleans.GrainInterfaces;
using Quorleans.Tests.Shared;

namespace Quorleans.Hosting.Tests;

/// <summary>The schedules of several nodes on one real store and folder. Each test has its own cluster id, and so its own record.</summary>
[Slow]
public sealed class BackupScheduleTests(WebSilo silo) : IClassFixture<WebSilo>, IDisposable
{
    private static readonly TimeSpan Day = TimeSpan.FromDays(1), Minute = TimeSpan.FromMinutes(1);
    private readonly FakeTimeProvider _time = new(new DateTimeOffset(2030, 1, 1, 0, 0, 0, TimeSpan.Zero));
    private readonly TestDirectory _root = TestDirectory.OnDisk();
    private readonly Guid _cluster = Guid.NewGuid();

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    private IClerk Store => silo.App.Services.GetRequiredService<IClerk>();

    private string Folder => Path.Combine(_root.Path, "backups");

    private string[] Files => [.. Directory.GetFiles(Folder).Select(static path => Path.GetFileName(path)).Order(StringComparer.Ordinal)];

    public void Dispose() => _root.Dispose();

    [Fact]
    public async Task BackupsAndTheDataDirectory_AreForTheirOwnerAlone()
    {
        await Store.PutAsync("cart", "apples", Cancel);
        await Create("n1").StepAsync(Cancel);
        Assert.Equal(("700", "600"), (FileModes.Of(Folder), FileModes.Of(Path.Combine(Folder, Assert.Single(Files)))));
        Assert.NotEmpty(Directory.GetFiles(Path.Combine(silo.App.Environment.ContentRootPath, "quorleans", "n1")));
        Assert.Empty(FileModes.FindShared(silo.App.Environment.ContentRootPath));
    }

    [Fact]
    public async Task OneNode_TakesEachBackup_AlsoOverRestarts()
    {
        await Store.PutAsync("cart", "apples", Cancel);
        int saves = 0;
        BackupSchedule[] nodes = [Counted("n1"), Counted("n2"), Counted("n3")];
        await Task.WhenAll(nodes.Select(static node => node.StepAsync(Cancel)));
        Assert.Equal((1, Name("01-01T00-00")), (saves, Assert.Single(Files)));
        string content = await File.ReadAllTextAsync(Path.Combine(Folder, Files[0]), Cancel);
        Assert.Contains("apples", content, StringComparison.Ordinal);
        Assert.DoesNotContain("$backup/", content, StringComparison.Ordinal);

        _time.Advance(Day - Minute);
        nodes = [Counted("n1"), Counted("n2"), Counted("n3")];
        await StepAsync(nodes);
        Assert.Equal(1, saves);
        string taker = nodes[0].Status!.Node!;

        _time.Advance(Minute);
        await StepAsync([.. nodes.OrderBy(node => node.Node == taker)]);
        await StepAsync(nodes);
        Assert.Equal(2, saves);
        Assert.All(nodes, node => Assert.Equal((taker, 0), (node.Status!.Node, node.Status.AgeMs)));

        BackupSchedule Counted(string name)
        {
            BackupSchedule node = Create(name);
            Func<Stream, CancellationToken, Task<BackupSummary>> save = node.Save;
            node.Save = (target, cancellationToken) =>
            {
                Interlocked.Increment(ref saves);
                return save(target, cancellationToken);
            };
            return node;
        }
    }

    [Fact]
    public async Task AnotherNode_TakesOver_WhenTheUsualOneIsDown()
    {
        BackupSchedule other = Create("n2");
        await StepAsync(Create("n1"), other);
        _time.Advance(Day + Minute);
        await StepAsync(other);
        Assert.Equal([Name("01-01T00-00"), Name("01-02T00-01")], Files);
    }

    [Fact]
    public async Task Takeover_FromANodeThatHangsInABackup_LeavesOnlyACompleteFile()
    {
        // Its clock stands still, as that of a paused process does, so it renews nothing.
        BackupSchedule paused = Create("n1", time: new FakeTimeProvider(_time.GetUtcNow())), other = Create("n2", keep: 1);
        (Task step, TaskCompletionSource resume) = await BeginHangingAsync(paused, Cancel);
        await StepAsync(other);
        Assert.Equal([Name("01-01T00-00") + ".part"], Files);

        _time.Advance(Minute);
        await StepAsync(other);
        resume.SetResult();
        await step;
        Assert.Equal([Name("01-01T00-01")], Files);
        Assert.Equal(("n2", null), (paused.Status!.Node, paused.Status.Problem));
    }

    [Fact]
    public async Task Stop_InABackup_RemovesItsFile_AndFreesTheSchedule()
    {
        using CancellationTokenSource stop = new();
        (Task step, _) = await BeginHangingAsync(Create("n1"), stop.Token);
        await stop.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => step);
        Assert.Empty(Files);
        await StepAsync(Create("n2"));
        Assert.Single(Files);
    }

    [Fact]
    public async Task LongBackup_RenewsItsClaim()
    {
        BackupSchedule other = Create("n2");
        (Task step, TaskCompletionSource resume) = await BeginHangingAsync(Create("n1"), Cancel);
        await StepAsync(other);
        string key = $"$backup/{_cluster.ToString("N")[^8..]}";
        long version = (await Store.GetAsync(key, Cancel)).Version;
        _time.Advance(Minute);
        await Eventually.Holds("the claim is renewed", async () => (await Store.GetAsync(key, Cancel)).Version > version,
            Expected.NoResponse);
        await StepAsync(other);
        resume.SetResult();
        await step;
        Assert.Equal([Name("01-01T00-00")], Files);
    }

    [Fact]
    public async Task Retention_DeletesOnlyOldBackupsOfThisCluster()
    {
        Directory.CreateDirectory(Folder);
        string[] foreign =
        [
            "2020-01-01T00-00-00Z.qbackup", "2020-01-01T00-00-00Z.qbackup.part", "2020-01-01T00-00-00Z-0ther1d0.qbackup", "notes.txt",
            Name("01-01T00-00") + ".zst", Name("99-99T00-00"), "copy of " + Name("01-01T00-00"),
        ];
        foreach (string name in foreign) await File.WriteAllTextAsync(Path.Combine(Folder, name), "", Cancel);
        BackupSchedule node = Create("n1", keep: 2);
        for (int day = 0; day < 4; day++, _time.Advance(Day)) await StepAsync(node);
        Assert.Equal(foreign.Concat([Name("01-03T00-00"), Name("01-04T00-00")]).Order(StringComparer.Ordinal), Files);
    }

    [Fact]
    public async Task FailingBackups_KeepTheLastGoodOne_AndRaiseTheAlarms_UntilAnotherNodeSucceeds()
    {
        BackupSchedule failing = Create("n1", keep: 1), other = Create("n2", keep: 1);
        await StepAsync(failing);
        Assert.Null(AlarmOf(failing));
        failing.Save = static async (target, cancellationToken) =>
        {
            await target.WriteAsync("half"u8.ToArray(), cancellationToken);
            throw new IOException("No space left on device");
        };
        _time.Advance(Day);
        await StepAsync(failing, failing, other);
        Assert.Equal(1, failing.Failures);
        Assert.Equal(("backup-failed", "The last scheduled backup failed on node n1: No space left on device."), AlarmOf(other));

        _time.Advance(Day + Minute);
        await StepAsync(failing, other);
        Assert.Equal([Name("01-01T00-00")], Files);
        Assert.Equal("backup-age", AlarmOf(other)?.Kind);
        Assert.StartsWith("The last good backup is 48 h old", AlarmOf(other)?.Text, StringComparison.Ordinal);

        _time.Advance(2 * Minute);
        await StepAsync(failing, other, failing);
        Assert.Equal([Name("01-03T00-03")], Files);
        Assert.Null(AlarmOf(failing));
    }

    [Fact]
    public async Task BackupFromTheFuture_DelaysTheNextByOneIntervalAtMost()
    {
        BackupSchedule node = Create("n2");
        await StepAsync(Create("n1", time: new FakeTimeProvider(_time.GetUtcNow() + (300 * Day))), node);
        Assert.Single(Files);
        _time.Advance(Day + Minute);
        await StepAsync(node);
        Assert.Equal(2, Files.Length);
    }

    [Fact]
    public async Task BackupsFromTheFuture_AreDeletedBeforeNewOnes()
    {
        Directory.CreateDirectory(Folder);
        foreach (string day in (string[])["06-01", "06-02", "06-03"])
            await File.WriteAllTextAsync(Path.Combine(Folder, Name($"{day}T00-00")), "", Cancel);
        BackupSchedule node = Create("n1", keep: 3);
        for (int day = 0; day < 2; day++, _time.Advance(Day)) await StepAsync(node);
        Assert.Equal([Name("01-01T00-00"), Name("01-02T00-00"), Name("06-03T00-00")], Files);
    }

    [Theory]
    [InlineData(" ", 60, 7, null, "Backup:Folder is empty")]
    [InlineData("b", 0, 7, null, "Backup:Interval is 00:00:00")]
    [InlineData("b", 60, 0, null, "Backup:Keep is 0")]
    [InlineData("b", 60, 7, 60, "Backup:MaxAge is 00:01:00")]
    [InlineData("b", 60, 7, null, "another cluster stores the data")]
    public void WrongOptions_AreRefused(string folder, int seconds, int keep, int? maxAge, string message)
    {
        QuorleansOptions options = new() { Backup = { Folder = folder, Interval = TimeSpan.FromSeconds(seconds), Keep = keep } };
        if (maxAge is { } age) options.Backup.MaxAge = TimeSpan.FromSeconds(age);
        options.Connect("127.0.0.1:1");
        ClusterException refusal = Assert.Throws<ClusterException>(() => ApplicationPlan.Make(options, new(), new(), environment: null));
        Assert.Contains(message, refusal.Message, StringComparison.Ordinal);
    }

    private static async Task StepAsync(params BackupSchedule[] nodes)
    {
        foreach (BackupSchedule node in nodes) await node.StepAsync(Cancel);
    }

    private static async Task<(Task Step, TaskCompletionSource Resume)> BeginHangingAsync(BackupSchedule node, CancellationToken stop)
    {
        TaskCompletionSource began = new(TaskCreationOptions.RunContinuationsAsynchronously), resume = new();
        Func<Stream, CancellationToken, Task<BackupSummary>> save = node.Save;
        node.Save = async (target, cancellationToken) =>
        {
            began.SetResult();
            await resume.Task.WaitAsync(cancellationToken);
            return await save(target, cancellationToken);
        };
        Task step = node.StepAsync(stop);
        await began.Task.WaitAsync(Eventually.Timeout, Cancel);
        return (step, resume);
    }

    private static (string Kind, string Text)? AlarmOf(BackupSchedule node)
    {
        NodeOverview report = new(node.Node, "Running", null, null, new NodeDetails { Node = node.Node, Backup = node.Status });
        ClusterOverview overview = new() { Node = node.Node, Shards = 64, Nodes = [report] };
        return ClusterAlarm.Find(overview).SingleOrDefault() is { } alarm ? (alarm.Kind, alarm.Text) : null;
    }

    private string Name(string time) => $"2030-{time}-00Z-{_cluster.ToString("N")[^8..]}.qbackup";

    private BackupSchedule Create(string node, int keep = 7, TimeProvider? time = null) =>
        new(Store, new BackupOptions { Folder = Folder, Keep = keep }, node, _cluster, time ?? _time, NullLogger.Instance);
}
