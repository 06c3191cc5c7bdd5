using System.CommandLine;
using System.Globalization;
using Quorleans.Hosting;

namespace Quorleans.Client.Commands;

/// <summary><c>backup FILE|-</c>: writes the whole store to a file.</summary>
internal sealed class BackupCommand : ClusterCommand
{
    private static readonly TimeSpan LongestDelay = TimeSpan.FromDays(1);
    private readonly Argument<string?> _file = new("FILE") { Description = "The backup file to write; - is standard output.", Arity = ArgumentArity.ZeroOrOne };
    private readonly Option<string?> _folder = new("--folder") { Description = "Instead of FILE: the folder for the backup, whose file is named after the time.", HelpName = "DIR" };
    private readonly Option<int> _keep = new("--keep") { Description = "With --folder: the number of backups to keep; older ones are deleted after a new one is complete.", HelpName = "N", DefaultValueFactory = _ => 7 };
    private readonly Option<double> _every = new("--every") { Description = "With --folder: the interval of further backups in hours. The command then runs until Ctrl-C. A failed backup is reported, and the next one is tried.", HelpName = "HOURS" };
    private readonly Option<bool> _overwrite = new("--overwrite") { Description = "Replace an existing file." };

    public BackupCommand(ClientContext context)
        : base(context, "backup", "Write all keys and values to a file, while the cluster serves.",
            "The backup is a consistent snapshot of all shards and groups; writes wait for a few milliseconds while it is taken. It contains the data of applications, but neither records of MapReduce jobs nor users: after a restore, add the users again with user add. "
            + "The file appears when it is complete. Two stores with the same content have the same digest.",
            "backup monday.qbackup", "backup - | zstd > monday.qbackup.zst", "backup --folder /backup --keep 14", "backup --folder /backup --every 24")
    {
        Add(_file);
        Add(_overwrite);
        foreach (Option option in (Option[])[_folder, _keep, _every]) Add(option);
        _keep.InRange(1, 10_000);
        _every.InRange(0.01, 10_000);
        Validators.Add(result =>
        {
            bool hasFile = result.GetResult(_file) is { Tokens.Count: > 0 }, hasFolder = result.GetResult(_folder) is not null;
            if (hasFile == hasFolder) result.AddError("name a FILE or a --folder");
            if (!hasFolder && (result.GetResult(_every) is not null || result.GetResult(_keep) is { Implicit: false })) result.AddError("--keep and --every need --folder");
        });
    }

    /// <inheritdoc/>
    protected override async Task<int> ExecuteAsync(ParseResult parsed, ICluster cluster, CancellationToken cancellationToken)
    {
        if (parsed.GetValue(_folder) is not { } folder)
        {
            await SaveAsync(parsed, cluster, parsed.GetRequiredValue(_file)!, cancellationToken);
            return ExitCode.Ok;
        }

        int keep = parsed.GetValue(_keep);
        if (parsed.GetResult(_every) is null)
        {
            await SaveInAsync(parsed, cluster, folder, keep, cancellationToken);
            return ExitCode.Ok;
        }

        try
        {
            await RepeatAsync(parsed, cluster, folder, keep, cancellationToken);
        }
        catch (OperationCanceledException) when (cancellationToken.IsCancellationRequested)
        {
            // The normal end.
        }

        return ExitCode.Ok;
    }

    private async Task RepeatAsync(ParseResult parsed, ICluster cluster, string folder, int keep, CancellationToken cancellationToken)
    {
        TimeSpan interval = TimeSpan.FromHours(parsed.GetValue(_every));
        while (true)
        {
            long start = Context.Time.GetTimestamp();
            try
            {
                await SaveInAsync(parsed, cluster, folder, keep, cancellationToken);
            }
            catch (Exception e) when (!cancellationToken.IsCancellationRequested)
            {
                Output.WriteError($"no backup was made: {e.Message}");
            }

            // One delay can last 49 days at most.
            for (TimeSpan left; (left = interval - Context.Time.GetElapsedTime(start)) > TimeSpan.Zero;)
                await Task.Delay(left < LongestDelay ? left : LongestDelay, Context.Time, cancellationToken);
        }
    }

    private async Task SaveInAsync(ParseResult parsed, ICluster cluster, string folder, int keep, CancellationToken cancellationToken)
    {
        BackupFolder backups = new(folder, series: "");
        string path = backups.PathAt(Context.Time.GetUtcNow());
        await SaveAsync(parsed, cluster, path, cancellationToken);
        foreach (string old in backups.FindSurplus(path, keep)) File.Delete(old);
    }

    private async Task SaveAsync(ParseResult parsed, ICluster cluster, string path, CancellationToken cancellationToken)
    {
        BackupSummary? summary = null;
        await CommandFiles.WriteAsync(
            Context, path, parsed.GetValue(_overwrite),
            async target => summary = await StoreBackup.RepeatAsync(path == "-" ? null : target, () => WriteAsync(target)),
            $", or write --folder {path}");
        WriteSummary(Output, summary!, Json(parsed), path == "-", "saved");

        async Task<BackupSummary> WriteAsync(Stream target)
        {
            await using IStoreReader store = await cluster.CaptureAsync(TimeSpan.FromSeconds(30), cancellationToken);
            using ProgressLine progress = new(Output, Context.Time, "saved");
            long all = store.Shards.Sum(static shard => shard.Bytes);
            return await StoreBackup.WriteAsync(
                store.Shards, store.ReadAsync, target, saved => progress.Report(saved.Keys, saved.Bytes, all), cancellationToken);
        }
    }

    /// <summary>Prints the summary of a backup or restore.</summary>
    internal static void WriteSummary(ClientOutput output, BackupSummary summary, bool json, bool toError, string what)
    {
        string text = string.Create(CultureInfo.InvariantCulture, $"ok, {summary.Keys} keys {what}, {summary.Bytes} bytes, digest {summary.Digest}");
        if (toError) output.Error.WriteLine(text);
        else if (!json) output.Out.WriteLine(text);
        else output.WriteJson(line =>
        {
            line.WriteNumber("keys", summary.Keys);
            line.WriteNumber("bytes", summary.Bytes);
            line.WriteString("digest", summary.Digest);
        });
    }
}
