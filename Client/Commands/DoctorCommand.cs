using System.CommandLine;
using System.Globalization;
using Quorleans.GrainInterfaces;
using Quorleans.Hosting;

namespace Quorleans.Client.Commands;

/// <summary><c>doctor</c>: finds problems of a cluster, or of a machine before a node is started on it.</summary>
internal sealed class DoctorCommand : ClientCommand
{
    private readonly LocalNodeOptions _node =
        new("Check this machine before this node is started on it: ports, data directory, disk. Needs --config or --data.");

    private readonly Option<string?> _mayStop = new("--may-stop")
    {
        Description = "Check only whether every group keeps a majority if this node stops now. Stops nothing.",
        HelpName = "NAME",
    };

    private readonly Option<bool> _production = new("--production")
    {
        Description = "Also check the production checklist: machines, TLS, ServiceId, data folders, backups and equal settings.",
    };

    public DoctorCommand(ClientContext context)
        : base(context, "doctor", "Check a cluster, or a machine, and print problems with their remedies.",
            "Begins with whether the store works, and how many nodes may still fail. "
            + "Checks nodes, leaders, votes, copies, disk space, sync times, clocks, file limits, lagging replicas and backups. "
            + "The status page and status show the same alarms. The exit status is 1 if there is a problem.",
            "doctor", "doctor --gateway localhost:30000", "doctor --config cluster.json", "doctor --config cluster.json --may-stop n1",
            "doctor --config cluster.json --node n1", "doctor --data quorleans", "doctor --production", "doctor --json")
    {
        _node.AddTo(this);
        Add(_mayStop);
        Add(_production);
    }

    /// <inheritdoc/>
    protected override async Task<int> ExecuteAsync(ParseResult parsed, CancellationToken cancellationToken)
    {
        string? machine = parsed.GetValue(_node.Node) ?? parsed.GetValue(_node.Data);
        bool checksCluster = machine is null && parsed.GetValue(_mayStop) is null;
        ClusterOverview? overview = checksCluster ? await LookAsync(parsed, cancellationToken) : null;
        (IReadOnlyList<string> good, IReadOnlyList<ClusterAlarm> bad) = (machine, parsed.GetValue(_mayStop)) switch
        {
            (not null, not null) =>
                throw ClientException.Usage("--node and --data check a machine and --may-stop a running cluster; give one of them"),
            not (null, null) when parsed.GetValue(_production) =>
                throw ClientException.Usage("--production checks a whole cluster; leave out --node, --data and --may-stop"),
            (not null, _) => MachineCheck.Run(await FindAsync(parsed, cancellationToken)),
            (_, { } node) => await CheckStopAsync(parsed, node, cancellationToken),
            _ => CheckCluster(overview!, parsed.GetValue(_production)),
        };
        if (parsed.GetValue(_mayStop) is null) bad = [.. bad, .. CheckOwnCertificate(parsed)];
        if (Json(parsed)) WriteJson(overview?.Verdict, good, bad);
        else WriteText(overview?.Verdict, good, bad);
        return bad.All(ProductionChecklist.IsAdvice) ? ExitCode.Ok : ExitCode.Error;
    }

    private IEnumerable<ClusterAlarm> CheckOwnCertificate(ParseResult parsed)
    {
        GlobalOptions options = Context.Options;
        TlsConfiguration? tls = options.SecurityOf(parsed).Files
            ?? (options.ConfigOf(parsed) is { } config ? options.SecurityOf(parsed).ReadConfiguration(config, isPartial: true).Tls : null);
        if (tls is null) yield break;
        ClusterCertificates own = new(tls, Context.Time);
        if (SecurityAlarms.FindExpiry($"The certificate '{own.OwnFile}'", own.Expiry, DateTimeOffset.UtcNow) is { } alarm)
            yield return alarm;
    }

    private async Task<ConfiguredNode> FindAsync(ParseResult parsed, CancellationToken cancellationToken)
    {
        try
        {
            return await _node.FindAsync(Context.Options, parsed, AskClusterAsync);
        }
        catch (ClusterException e)
        {
            throw ClientException.Usage(e.Message);
        }

        async Task<ConfiguredNode> AskClusterAsync(ClusterConfiguration file, string node)
        {
            if (file.Nodes.Any(static one => one.Peer == 0)) return file.Find(node);
            ConnectOptions options = Context.Options.OptionsOf(parsed);
            using NodeRegistry registry = new(options.Security.ReadConfiguration(file.Source), options.Timeout);
            try
            {
                return (await registry.ReadAsync(cancellationToken)).Find(node);
            }
            catch (ClusterException e) when (e.Error == ClusterError.MembersUnavailable)
            {
                throw ClientException.Usage(
                    $"'{file.Source}' has no node '{node}', and the cluster cannot be asked for added ones: {e.Message}");
            }
        }
    }

    private async Task<ClusterOverview> LookAsync(ParseResult parsed, CancellationToken cancellationToken)
    {
        INodeAdmin nodes = await NodeAdminCommand.ReachAsync(Context, parsed, cancellationToken);
        using IDisposable? owned = nodes as IDisposable;
        return EarlierOverview.Amend(await nodes.GetOverviewAsync(cancellationToken));
    }

    private async Task<(IReadOnlyList<string> Good, IReadOnlyList<ClusterAlarm> Bad)> CheckStopAsync(
        ParseResult parsed, string name, CancellationToken cancellationToken)
    {
        INodeAdmin nodes = await NodeAdminCommand.ReachAsync(Context, parsed, cancellationToken);
        using IDisposable? owned = nodes as IDisposable;
        ClusterOverview overview = EarlierOverview.Amend(await nodes.GetOverviewAsync(cancellationToken));
        string node = overview.Nodes.Any(known => known.Name == name) ? name : await nodes.FindNodeAsync(name, cancellationToken);
        if (overview.Nodes.All(known => known.Name != node))
            throw ClientException.Usage(
                $"there is no node {node}; there is {string.Join(", ", overview.Nodes.Select(static one => one.Name))}");
        IReadOnlyList<ClusterAlarm> obstacles = StopCheck.FindObstacles(overview, node);
        // The cluster's alarms name the causes and their remedies.
        return obstacles.Count == 0 ? ([$"{node} may stop: every group keeps a majority"], []) : ([], [.. obstacles, .. overview.Alarms]);
    }

    private static (IReadOnlyList<string> Good, IReadOnlyList<ClusterAlarm> Bad) CheckCluster(ClusterOverview overview, bool isProduction)
    {
        List<string> good = [];
        int up = overview.Nodes.Count(static node => node.State == nameof(NodeState.Running));
        int led = overview.Groups.Count(static group => group.Leader is not null);
        if (up == overview.Nodes.Count) good.Add(Say($"all {up} nodes answer"));
        if (led == overview.Groups.Count && led > 0) good.Add(Say($"all {led} groups have a leader"));
        if (led == overview.Groups.Count && led > 0 && overview.Groups.All(static group => group.WorkingVoters.SequenceEqual(group.Voters)))
            good.Add("every group has all of its votes");
        good.AddRange(DescribeHealthyDisks(overview));
        if (BackupAlarms.StatusOf(overview) is { File: not null } backup && backup.AgeMs <= backup.MaxAgeMs)
            good.Add($"the last backup is {BackupAlarms.Format(backup.AgeMs)} old: {backup.File} on node {backup.Node}");
        if (ArchiveAlarms.StatusOf(overview.Nodes) is { HasBase: true, Problem: null, AgeMs: <= ArchiveAlarms.MostAgeMs } archive)
            good.Add($"the newest restore point is {BackupAlarms.Format(archive.AgeMs)} old: {archive.Location}");
        List<ClusterAlarm> bad = [.. overview.Alarms, .. ProductionChecklist.FindStrandedEvents(overview)];
        if (isProduction) bad.AddRange(ProductionChecklist.Find(overview));
        return (good, bad);
    }

    private static IEnumerable<string> DescribeHealthyDisks(ClusterOverview overview)
    {
        NodeDetails[] reports = [.. overview.Nodes.Select(static node => node.Details).OfType<NodeDetails>()];
        if (reports.Length == 0) yield break;
        bool allAnswer = reports.Length == overview.Nodes.Count;
        string nodes = allAnswer ? "every node" : "every node that answers";
        long? leastFree = reports.Where(static node => node.DiskBytes > 0).Min(static node => (long?)node.DiskFreeBytes);
        bool lacksSpace = overview.Alarms.Any(static alarm => alarm.Is(AlarmKinds.DiskSpace) || alarm.Is(AlarmKinds.DiskFull));
        if (leastFree is not null && !lacksSpace) yield return Say($"{nodes} has {leastFree >> 20} MiB or more left on its disk");

        if (overview.Alarms.Any(static alarm => alarm.Is(AlarmKinds.SlowDisk) || alarm.Is(AlarmKinds.CpuStarved))) yield break;
        string syncs = Say($"a sync of the log takes {reports.Max(static node => node.SyncUs) / 1000:F1} ms or less");
        yield return allAnswer ? syncs : $"{syncs} on {nodes}";
    }

    private void WriteText(ClusterVerdict? verdict, IReadOnlyList<string> good, IReadOnlyList<ClusterAlarm> bad)
    {
        if (verdict is not null) Output.WriteVerdict(verdict);
        foreach (string text in good) Output.WriteFinding("ok", text);
        foreach (ClusterAlarm alarm in bad) Output.WriteAlarm(alarm);
    }

    // Scripts take each line for a finding, so the verdict is a member of the first line.
    private void WriteJson(ClusterVerdict? verdict, IReadOnlyList<string> good, IReadOnlyList<ClusterAlarm> bad)
    {
        foreach (string text in good) WriteLine("ok", null, text, null);
        foreach (ClusterAlarm alarm in bad) WriteLine(AlarmOutput.LevelOf(alarm), alarm.Kind, alarm.TextWithUserData, alarm.Action);

        void WriteLine(string level, string? kind, string text, string? action) => Output.WriteJson(line =>
        {
            line.WriteString("level", level);
            if (kind is not null) line.WriteString("kind", kind);
            line.WriteString("text", text);
            if (action is not null) line.WriteString("action", action);
            if (verdict is null) return;
            line.WriteStartObject("verdict");
            line.WriteString("level", verdict.Level);
            line.WriteString("text", verdict.Text);
            line.WriteNumber("mayFail", verdict.MayFail);
            line.WriteEndObject();
            verdict = null;
        });
    }

    private static string Say(FormattableString text) => text.ToString(CultureInfo.InvariantCulture);
}
