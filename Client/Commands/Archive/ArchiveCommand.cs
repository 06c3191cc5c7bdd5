using System.CommandLine;
using Quorleans.Archive;
using Quorleans.Clerk;
using Quorleans.Client.States;
using Quorleans.GrainInterfaces;
using Quorleans.Hosting;

namespace Quorleans.Client.Commands;

/// <summary><c>archive</c>: the commands for the continuous backup.</summary>
internal sealed class ArchiveCommand : Command
{
    public ArchiveCommand(ClientContext context)
        : base("archive", "Show, check and restore the continuous backup.")
    {
        Add(new ArchiveStatusCommand(context));
        Add(new ArchiveVerifyCommand(context));
        Add(new ArchiveRestoreCommand(context));
        Add(new ArchiveAdoptCommand(context));
    }
}

/// <summary><c>archive status</c>.</summary>
internal sealed class ArchiveStatusCommand : ClientCommand
{
    private readonly ArchiveSource _source;

    public ArchiveStatusCommand(ClientContext context)
        : base(context, "status", "Show the times that the archive can restore.",
            "It reads the archive itself, so with --archive it needs no cluster. The exit status is 1 if there is no restore point, or an "
            + "object is missing. `doctor` shows why a cluster does not write its archive.",
            "archive status", "archive status --archive s3://shop-archive/production") => _source = new ArchiveSource(this);

    /// <inheritdoc/>
    protected override async Task<int> ExecuteAsync(ParseResult parsed, CancellationToken cancellationToken)
    {
        using OpenArchive archive = await _source.OpenAsync(Context, parsed, null, cancellationToken);
        ArchiveSummary summary = await (await archive.ReadAsync(cancellationToken)).SummarizeAsync(cancellationToken);
        if (Json(parsed)) WriteJson(archive.Name, summary);
        else Write(archive.Name, summary);
        foreach (string problem in summary.Problems) Output.WriteError(problem);
        return summary is { Times.Length: > 0, Problems.Count: 0 } ? ExitCode.Ok : ExitCode.Error;
    }

    private static string Encryption(ArchiveSummary summary) => summary.IsEncrypted switch { true => "yes", false => "no", _ => "partly" };

    private void Write(string name, ArchiveSummary summary)
    {
        Line("archive", name);
        for (int i = 0; i < summary.Times.Length; i++)
        {
            if (i > 0) Line("gap", BackupAlarms.Format(Math.Abs(summary.Times[i].FromMs - summary.Times[i - 1].ToMs)));
            Line("restores", summary.Times[i].ToString());
        }

        long nowMs = Context.Time.GetUtcNow().ToUnixTimeMilliseconds();
        Line("newest", summary.Times is not [.., var last] ? "none, until a base is complete"
            : last.ToMs - nowMs > ArchiveAlarms.MostAgeMs ? $"{BackupAlarms.Format(last.ToMs - nowMs)} in the future; a clock is wrong"
            : $"{BackupAlarms.Format(Math.Max(0, nowMs - last.ToMs))} ago");
        Line("size", $"{JobReports.Size(summary.Bytes)} with {GrainText.Count(summary.Bases.Count, "base")}");
        Line("encrypted", Encryption(summary));

        void Line(string label, string text) => Output.Out.WriteLine($"{label,-9} {text}");
    }

    private void WriteJson(string name, ArchiveSummary summary) => Output.WriteJson(line =>
    {
        line.WriteString("archive", name);
        line.WriteStartArray("restores");
        foreach (TimeRange range in summary.Times)
        {
            line.WriteStartObject();
            line.WriteString("from", TimeRange.FormatExactly(range.FromMs));
            line.WriteString("to", TimeRange.FormatExactly(range.ToMs));
            line.WriteEndObject();
        }

        line.WriteEndArray();
        line.WriteNumber("bases", summary.Bases.Count);
        line.WriteNumber("bytes", summary.Bytes);
        line.WriteString("encrypted", Encryption(summary));
    });
}

/// <summary><c>archive verify</c>.</summary>
internal sealed class ArchiveVerifyCommand : ClientCommand
{
    private readonly ArchiveSource _source;

    public ArchiveVerifyCommand(ClientContext context)
        : base(context, "verify", "Read the whole archive, and prove that it can be restored.",
            "It checks every block, replays the changes from each base to the next and compares the keys, and reads the newest restore "
            + "point. It compares these points with the store's own digests. It names each difference and each missing or damaged object; "
            + "the exit status is then 1. It also lists the gaps. Without --archive it also writes a mark into the cluster, and "
            + "fails unless the archive gets it within a minute.",
            "archive verify", "archive verify --archive /mnt/archive") => _source = new ArchiveSource(this);

    /// <inheritdoc/>
    protected override async Task<int> ExecuteAsync(ParseResult parsed, CancellationToken cancellationToken)
    {
        using OpenArchive archive = await _source.OpenAsync(Context, parsed, null, cancellationToken);
        string? unarchived = archive.Status is null ? null : await ProbeAsync(parsed, archive, cancellationToken);
        ArchiveCheck check;
        using (ProgressLine progress = new(Output, Context.Time, "checked"))
        {
            check = new(await archive.ReadAsync(cancellationToken), (keys, bytes) => progress.Report(keys, bytes))
            {
                Writer = archive.Status,
            };
            await check.RunAsync(cancellationToken);
        }

        if (unarchived is not null) check.Add(unarchived);
        foreach (string problem in check.Problems) Output.WriteError(problem);
        if (!Json(parsed)) Output.Out.WriteLine(check.Verdict);
        else if (check.Newest is { } newest)
        {
            Output.WriteJson(line =>
            {
                line.WriteNumber("objects", check.Objects);
                line.WriteNumber("comparedBases", check.Comparisons);
                line.WriteString("newest", TimeRange.FormatExactly(newest.TimeMs));
                line.WriteNumber("keys", newest.Keys);
                line.WriteNumber("problems", check.Problems.Count());
                line.WriteNumber("comparedDigests", check.Digests);
                line.WriteStartArray("gaps");
                foreach ((TimeRange time, string reason) in check.Gaps)
                {
                    line.WriteStartObject();
                    line.WriteString("from", TimeRange.FormatExactly(time.FromMs));
                    line.WriteString("to", TimeRange.FormatExactly(time.ToMs));
                    line.WriteString("reason", reason);
                    line.WriteEndObject();
                }

                line.WriteEndArray();
            });
        }

        return check.Problems.Any() || check.Newest is null ? ExitCode.Error : ExitCode.Ok;
    }

    private async Task<string?> ProbeAsync(ParseResult parsed, OpenArchive archive, CancellationToken cancellationToken)
    {
        await using ICluster cluster = await Context.Connector.ConnectAsync(Context.Options.ConnectOptions(parsed), cancellationToken);
        return await ArchiveProbe.RunAsync(archive, cluster.Clerk.ForSystemKeys(), Output.Error, cancellationToken);
    }
}

/// <summary><c>archive adopt</c>.</summary>
internal sealed class ArchiveAdoptCommand(ClientContext context) : ClusterCommand(
    context, "adopt", "Let this cluster continue an archive that another one has written.",
    "Use it when this cluster replaces the other one, as after a restore or `recover`. The other cluster can no longer write the archive. "
    + "Earlier restore points stay until their retention ends. It brings no data back: after lost disks, use `archive restore` first.",
    "archive adopt")
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60), Pause = TimeSpan.FromMilliseconds(250);

    /// <inheritdoc/>
    protected override async Task<int> ExecuteAsync(ParseResult parsed, ICluster cluster, CancellationToken cancellationToken)
    {
        await cluster.RequireOperatorAsync(cancellationToken);
        bool isAsked = false;
        for (long start = Context.Time.GetTimestamp(); ; await Task.Delay(Pause, Context.Time, cancellationToken))
        {
            ArchiveStatus status = ArchiveAlarms.StatusOf((await cluster.SurveyAsync(cancellationToken)).Nodes)
                ?? throw new ClientException("the cluster has no archive; set Orleans:Quorleans:Archive, or the server's --archive");
            if (status.HasTakenOver)
            {
                if (Json(parsed)) Output.WriteJson(line => line.WriteString("archive", status.Location));
                else Output.Out.WriteLine($"ok, this cluster writes {status.Location}{(isAsked ? "" : " already")}");
                return ExitCode.Ok;
            }

            if (status.IsForeign && !isAsked) await WriterRegistry.AdoptAsync(cluster.Clerk.ForSystemKeys(), cancellationToken);
            isAsked |= status.IsForeign;
            if (Context.Time.GetElapsedTime(start) > Patience)
                throw new ClientException($"the cluster does not write the archive yet. {status.Problem ?? "See: doctor"}");
        }
    }
}
