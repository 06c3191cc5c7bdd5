using System.CommandLine;
using System.Diagnostics;
using System.Text.RegularExpressions;
using Quorleans.Clerk;
using Quorleans.Client.Tests.Fakes;
using Quorleans.Hosting;
using Quorleans.Tests.Shared;
using Quorleans.Tests.Shared.Processes;

namespace Quorleans.Client.Tests;

/// <summary>Every command works with <c>--gateway</c> alone. A new command needs a row in <see cref="Script"/>.</summary>
[Slow]
public sealed class GatewayAloneTests
{
    private const Hosts Single = Hosts.Application | Hosts.Process;

    // These commands use no running cluster.
    private static readonly string[] Offline = ["recover", "demo", "check-history", "secret new", "secret issue"];
    private static readonly string[] InSqlTests = ["sql"];

    // The rows run in order. DIR is a folder, and ID is the first group of the last pattern that has one.
    private static readonly Row[] Script =
    [
        new("user add ann --role operate --password-file DIR/password", "ann: operate", Hosts.Process),
        new("user add bob --role read", "bob: read, password .{10}", Hosts.Process),
        new("user list", "ann: operate\nbob: read", Hosts.Process),
        new("user remove bob", "bob is removed", Hosts.Process),
        new("user list", "This cluster has no users", Hosts.Application | Hosts.Embedded, ExitCode.Error),
        // A fresh cluster has taken a backup, and so has the key of the schedule. It still counts as empty.
        new("doctor", "ok +the last backup is .* old") { Status = null, Awaits = true },
        new("backup DIR/empty.qbackup", "0 keys saved", Hosts.All & ~Hosts.Application),
        new("restore DIR/empty.qbackup", "0 keys restored", Hosts.All & ~Hosts.Application),
        // An application records its classes in the background after its start.
        new("backup DIR/empty.qbackup", "ok, [0-9] keys? saved", Hosts.Application),
        new("restore DIR/empty.qbackup", "ok, [0-9] keys? restored", Hosts.Application),
        new("put k v"),
        new("append k w"),
        new("get k", "^vw\n"),
        new("get k --from n1", "^vw\n"),
        new("cas new 0 v"),
        new("increment n", "^1\n"),
        new("put-if-absent owner ann"),
        new("append-limited k 100 x"),
        new("get-and-delete owner", "^ann\n"),
        new("txn --file DIR/txn"),
        new("scan --prefix k", "vwx"),
        new("watch tick --count 1", "^put\ttick") { NeedsChanges = true },
        new("del new"),
        new("lease grant 1h", "([0-9a-f]{8,})"),
        new("lease renew ID"),
        new("lease revoke ID"),
        new("export DIR/keys.jsonl"),
        new("import DIR/keys.jsonl"),
        new("grains import DIR/cart.jsonl"),
        new("grains put cart ann {\"Items\":3} --force"),
        new("grains types", "cart"),
        new("grains list cart", "ann"),
        new("grains get cart ann", "Items"),
        new("grains export DIR/grains.jsonl"),
        new("grains history cart/ann", "cart") { Awaits = true },
        new("archive status", "restores"),
        new("archive adopt", "already"),
        new("archive verify", "^ok, "),
        new("archive restore --at latest --grain cart/ann --yes", "ok, nothing differs"),
        new("grains delete cart ann --force"),
        new("reminders list --service shop"),
        new("reminders delete cart ann expire", "has no reminder", Status: ExitCode.NotMet),
        new("streams", "no stream provider has stored an event"),
        new("streams failed", "no events are set aside"),
        new("streams resend --all", "0 events sent again"),
        new("streams discard --all", "0 events discarded"),
        new("streams drop shop", "no stream provider 'shop'", Status: ExitCode.Usage),
        new("streams forget warehouse", "no silo has recorded the grain class", Status: ExitCode.NotMet),
        new("bench --op put --clients 1 --seconds 2", "\"errors\":0"),
        new("workload --clients 1 --seconds 0.1 --history DIR/history.jsonl"),
        new("mr run --app wordcount --input DIR/txn --output DIR/words"),
        new("mr submit --app wordcount --input DIR/txn --output DIR/more", "([0-9]{8}-[0-9]{6}-[0-9a-f]+)"),
        new("mr status ID --watch"),
        new("mr logs ID"),
        new("mr cancel ID", "had published its output", Status: ExitCode.Error),
        new("mr list", "wordcount"),
        new("status", "g1"),
        new("doctor", "ok +all [12] nodes answer") { Status = null },
        new("doctor --may-stop n1", "Without n1, group g1 has 0 of the 1 votes", Status: ExitCode.Error),
        new("doctor --may-stop n2", "n2 may stop", Hosts.Embedded),
        new("nodes", @"n1 on \S+ +\| Running +\| members ctl g1"),
        new("node list", @"n1 +\| Running +\| 127.0.0.1:\d+"),
        new("autopilot pause", "is paused"),
        new("autopilot plan", "The autopilot is paused"),
        new("events", "(?s)Node n1 starts.*n1 leads g1 in term.*Autopilot: An operator has paused it"),
        new("autopilot resume", "is on", Single),
        new("status", "The autopilot is on", Single),
        new("members g1", "n1"),
        new("groups", "g1"),
        new("shards"),
        new("query", "g1 on n1: shards 0 1 2 "),
        new("locate k", @"^shard \d+  group g1 on n1  leader n1\n"),
        new("members 1", "n1"),
        new("members 2", "There is no group 'g2'", Status: ExitCode.Error),
        new("rebalance"),
        new("move 7 1"),
        new("transfer-leader g1 n1"),
        new("accept-loss g1", "g1 has no lost keys"),
        new("join 2 n2", "", Hosts.Embedded),
        new("autopilot plan", "g2 stays on n2", Hosts.Embedded) { Awaits = true },
        new("node drain n2", "g2 went to n1", Hosts.Embedded),
        new("add-replica g2 n2", "", Hosts.Embedded),
        new("events --limit 0", "(?s)^(?=.*has moved from g1 to g2).*Group g2 is now on n1, n2;", Hosts.Embedded) { Awaits = true },
        new("remove-replica g2 n1 --force", "", Hosts.Embedded),
        new("replace-replica g2 n2 n1", "", Hosts.Embedded),
        new("leave 2", "", Hosts.Embedded),
        new("node drain n1", "every other running node already has one", Single, ExitCode.Error),
        new("nodes", @"(?s)^(?!.*\bg2\b).*\bg1\b", Hosts.Embedded) { Awaits = true },
        new("autopilot plan", @"(?s)^(?!.*\bg2\b)", Hosts.Embedded) { Awaits = true },
        new("node replace n2", "n2 hosts no replicas", Status: ExitCode.Error),
        new("node add n9 NODE", "n9 is a node of the cluster", Single),
        new("node list", @"n9 +\| Down", Single),
        new("node start n9", "n9 is a process of its own", Single, ExitCode.Error),
        new("node remove n9", "n9 is removed", Single),
        new("node remove n2", "An embedded cluster has a fixed list", Hosts.Embedded, ExitCode.Error),
        new("node stop n2 --abrupt", "n2: Stopped", Hosts.Embedded),
        new("doctor", "Node n2 is not up", Hosts.Embedded, ExitCode.Error) { Awaits = true },
        new("events", "Node n2 does not answer", Hosts.Embedded) { Awaits = true },
        new("node start n2", "n2: Running", Hosts.Embedded),
        new("events", "(?s)^(?=.*without a recorded stop).*Node n2 answers again after", Hosts.Embedded) { Awaits = true },
        new("node stop n1 --abrupt", "only gracefully", Hosts.Application, ExitCode.Error),
        new("node stop n1", "n1: Stopped", Single),
    ];

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact]
    public void EveryCommand_HasARow()
    {
        using ClientHarness client = new();
        Assert.Empty(client.Application.Commands.SelectMany(Paths).Except(Offline).Except(InSqlTests)
            .Where(static path => !Script.Any(row => $"{row.Line} ".StartsWith($"{path} ", StringComparison.Ordinal))).ToArray());

        static IEnumerable<string> Paths(Command command) => command.Subcommands.Count == 0
            ? [command.Name]
            : command.Subcommands.SelectMany(Paths).Select(path => $"{command.Name} {path}");
    }

    [Theory]
    [InlineData(Hosts.Application)]
    [InlineData(Hosts.Embedded)]
    [InlineData(Hosts.Process)]
    public async Task EveryCommand_Works_WithAGatewayAlone(Hosts host)
    {
        await using GatewayCluster cluster = new() { HasArchive = true };
        await cluster.StartAsync(host, Cancel);
        await File.WriteAllTextAsync(Path.Combine(cluster.Folder, "txn"), "then put t 1\n", Cancel);
        await File.WriteAllTextAsync(Path.Combine(cluster.Folder, "password"), "a long password\n", Cancel);
        const string cart = """{"service":"shop","type":"cart","key":"ann","name":"cart","state":{"Items":1}}""";
        await File.WriteAllTextAsync(Path.Combine(cluster.Folder, "cart.jsonl"), cart + "\n", Cancel);
        int port = Ports.FindRun(4);
        string id = "", node = FormattableString.Invariant($"--silo {port} --gateway {port + 1} --http-port {port + 2} --peer {port + 3}");
        List<string> failures = [];
        foreach (Row row in Script.Where(row => row.On.HasFlag(host)))
        {
            string line = row.Line.Replace("ID", id, StringComparison.Ordinal).Replace("NODE", node, StringComparison.Ordinal)
                .Replace("DIR", cluster.Folder, StringComparison.Ordinal);
            (int status, string text) = await RunAsync(cluster, row, line, isPatient: failures.Count == 0);
            if (!row.IsMetBy(status, text)) failures.Add($"{line} ended with {status}: {text}");
            if (Regex.Match(text, row.Pattern).Groups is [_, { } group, ..]) id = group.Value;
            if (host == Hosts.Process) cluster.User = new ClusterCredentials("ann", "a long password");
        }

        Assert.True(failures.Count == 0, string.Join('\n', failures));
    }

    [Fact]
    public async Task ChangesOfNodesAndUsers_NeedTheRoleOperate()
    {
        await using GatewayCluster cluster = new();
        await cluster.StartAsync(Hosts.Process, Cancel);
        string file = Path.Combine(cluster.Folder, "password");
        await File.WriteAllTextAsync(file, "a long password\n", Cancel);
        await cluster.SucceedAsync($"user add ann --role operate --password-file {file}");
        await RefusesAsync("doctor", "This cluster has users");
        cluster.User = new ClusterCredentials("ann", "a long password");
        await cluster.SucceedAsync($"user add bob --role write --password-file {file}");
        cluster.User = cluster.User with { User = "bob" };
        Assert.Contains("Running", await cluster.SucceedAsync("nodes"), StringComparison.Ordinal);
        foreach (string line in (string[])["user list", "user add bob --role operate", "user remove ann", "node stop n1", "node remove n1"])
            await RefusesAsync(line, "User bob has the role write; this needs the role operate");
        await RefusesAsync("autopilot pause", "this needs the role operate");
        await cluster.SucceedAsync("autopilot plan");

        async Task RefusesAsync(string line, string message)
        {
            (int status, string text) = await cluster.RunAsync(line);
            Assert.Equal(ExitCode.Error, status);
            Assert.Contains(message, text, StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task LostCapture_IsReported_WithoutTheNameOfAnException()
    {
        await using GatewayCluster cluster = new();
        await cluster.StartAsync(Hosts.Application, Cancel);
        await cluster.SucceedAsync("put k v");
        await using ICluster connected = await cluster.ConnectAsync(cluster.Connected!, Cancel);
        IStoreReader capture = await connected.CaptureAsync(Eventually.Timeout, Cancel);
        await capture.DisposeAsync();
        using ClientHarness client = new();
        await Commands.FailureReport.GuardAsync(
            client.Context.Output, null, async () => await capture.ReadAsync(0, Cancel).CountAsync(Cancel));
        Assert.StartsWith("error: Node n1 has dropped the capture", client.Error, StringComparison.Ordinal);
    }

    private static async Task<(int Status, string Text)> RunAsync(GatewayCluster cluster, Row row, string line, bool isPatient)
    {
        // After a failed row, others may never be met, and each would wait for minutes.
        TimeSpan patience = isPatient ? Eventually.Timeout : TimeSpan.FromSeconds(10);
        long start = Stopwatch.GetTimestamp();
        while (true)
        {
            Task<(int, string)> command = cluster.RunAsync(line);
            while (row.NeedsChanges && !command.IsCompleted)
                await (await cluster.ConnectAsync(cluster.Connected!, Cancel)).Clerk.PutAsync("tick", "1", Cancel);
            (int status, string text) = await command;
            if (row.IsMetBy(status, text) || !row.Awaits || Stopwatch.GetElapsedTime(start) > patience) return (status, text);
            using PeriodicTimer pause = new(TimeSpan.FromMilliseconds(250));
            await pause.WaitForNextTickAsync(Cancel);
        }
    }

    /// <param name="Line">The command line.</param>
    /// <param name="Pattern">A part of its output.</param>
    /// <param name="On">The hosts on which it runs.</param>
    /// <param name="Status">Its exit status; null for 0 or 1, if that depends on the machine.</param>
    private sealed record Row(string Line, string Pattern = "", Hosts On = Hosts.All, int? Status = ExitCode.Ok)
    {
        /// <summary>Whether it changes nothing, and waits for background work: a backup, a group's removal, or failure detection.</summary>
        public bool Awaits { get; init; }

        /// <summary>Whether it ends only after the key <c>tick</c> has changed.</summary>
        public bool NeedsChanges { get; init; }

        public bool IsMetBy(int status, string text) =>
            (Status is { } expected ? status == expected : status is ExitCode.Ok or ExitCode.Error) && Regex.IsMatch(text, Pattern);
    }
}
