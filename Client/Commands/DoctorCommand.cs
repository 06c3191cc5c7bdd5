using System.CommandLine;
using System.Globalization;
using Quorleans.Hosting;

namespace Quorleans.Client.Commands;

/// <summary><c>doctor</c>: finds problems of a cluster, or of a machine before a node is started on it.</summary>
internal sealed class DoctorCommand : ClientCommand
{
    private readonly Option<string?> _node = new("--node")
    {
        Description = "Check this machine before this node is started on it: ports, data directory, disk. Needs --config.",
        HelpName = "NAME",
    };

    public DoctorCommand(ClientContext context)
        : base(context, "doctor", "Check a cluster, or a machine, and print problems with their remedies.",
            "Checks nodes, leaders, copies, disk space, sync times, clocks, file limits and lagging replicas. The status page shows the same alarms. The exit status is 1 if there is a problem.",
            "doctor", "doctor --config cluster.json", "doctor --config cluster.json --node n1", "doctor --json") => Add(_node);

    /// <inheritdoc/>
    protected override async Task<int> ExecuteAsync(ParseResult parsed, CancellationToken cancellationToken)
    {
        (IReadOnlyList<string> good, IReadOnlyList<ClusterAlarm> bad) = parsed.GetValue(_node) is { } node
            ? MachineCheck.Run(Find(parsed, node))
            : await LookAsync(parsed, cancellationToken);
        bad = [.. bad, .. CheckOwnCertificate(parsed)];
        bool json = Json(parsed);
        foreach (string text in good) Write(json, "ok", null, text, null);
        foreach (ClusterAlarm alarm in bad) Write(json, alarm.IsSerious ? "serious" : "warning", alarm.Kind, alarm.Text, alarm.Action);
        return bad.Count == 0 ? ExitCode.Ok : ExitCode.Error;
    }

    private IEnumerable<ClusterAlarm> CheckOwnCertificate(ParseResult parsed)
    {
        if (Context.Options.ConfigOf(parsed) is not { } config || GlobalOptions.ReadConfiguration(config).Tls is not { } tls) yield break;
        ClusterCertificates own = new(tls, Context.Time);
        if (SecurityAlarms.FindExpiry($"The certificate '{own.OwnFile}'", own.Expiry, DateTimeOffset.UtcNow) is { } alarm) yield return alarm;
    }

    private ConfiguredNode Find(ParseResult parsed, string node)
    {
        string config = Context.Options.ConfigOf(parsed) ?? throw ClientException.Usage("doctor --node needs --config, the file with the node's address and ports");
        try
        {
            return GlobalOptions.ReadConfiguration(config).Find(node);
        }
        catch (ClusterException e)
        {
            throw ClientException.Usage(e.Message);
        }
    }

    private async Task<(IReadOnlyList<string> Good, IReadOnlyList<ClusterAlarm> Bad)> LookAsync(ParseResult parsed, CancellationToken cancellationToken)
    {
        INodeAdmin nodes = await NodeAdminCommand.ReachAsync(Context, parsed, cancellationToken);
        using IDisposable? owned = nodes as IDisposable;
        ClusterOverview overview = await nodes.GetOverviewAsync(cancellationToken);
        List<string> good = [];
        int up = overview.Nodes.Count(static node => node.Details is not null), led = overview.Groups.Count(static group => group.Leader is not null);
        if (up == overview.Nodes.Count) good.Add(Say($"all {up} nodes answer"));
        if (led == overview.Groups.Count && led > 0) good.Add(Say($"all {led} groups have a leader"));
        if (overview.Nodes.Where(static node => node.Details is { DiskBytes: > 0 }).MinBy(static node => node.Details!.DiskFreeBytes) is { } fullest)
            good.Add(Say($"every node has {fullest.Details!.DiskFreeBytes >> 20} MiB or more left on its disk"));
        if (overview.Nodes.Where(static node => node.Details is not null).MaxBy(static node => node.Details!.SyncUs) is { } slowest)
            good.Add(Say($"a sync of the log takes {slowest.Details!.SyncUs / 1000:F1} ms or less"));
        return (good, overview.Alarms);
    }

    private void Write(bool json, string level, string? kind, string text, string? action)
    {
        if (!json)
        {
            Output.Out.WriteLine(action is null ? $"{level,-8} {text}" : $"{level,-8} {text}\n         → {action}");
            return;
        }

        Output.WriteJson(line =>
        {
            line.WriteString("level", level);
            if (kind is not null) line.WriteString("kind", kind);
            line.WriteString("text", text);
            if (action is not null) line.WriteString("action", action);
        });
    }

    private static string Say(FormattableString text) => text.ToString(CultureInfo.InvariantCulture);
}
