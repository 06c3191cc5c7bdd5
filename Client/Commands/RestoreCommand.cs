using System.CommandLine;
using Quorleans.Clerk;
using Quorleans.Client.Backup;
using Quorleans.Hosting;
using Quorleans.KeyValue;
using Quorleans.Providers.Indexes;
using Quorleans.Providers.Repair;
using Quorleans.Providers.States;

namespace Quorleans.Client.Commands;

/// <summary><c>restore FILE|-</c>: writes a backup into a store.</summary>
internal sealed class RestoreCommand : ClusterCommand
{
    private readonly Argument<string> _file = new("FILE") { Description = "The backup; - is standard input." };
    private readonly Option<string?> _prefix = new("--add-prefix", "--prefix")
    {
        Description = "Put this before each key, to restore a backup beside the current data.", HelpName = "P",
    };

    private readonly Option<bool> _overwrite = new("--overwrite")
    {
        Description = "Write into a store that already has keys, grain states or reminders. Keys that are not in the backup remain.",
    };

    private readonly RestoreGrainOptions _grain = new();
    private readonly WholeRestore _whole;

    public RestoreCommand(ClientContext context)
        : base(context, "restore", "Write a backup into a new cluster, of any number of nodes, or bring one grain back.",
            "The command checks the whole file before it writes the first key; it cannot do that with standard input. After an interruption, repeat the command with --overwrite to continue. Keys get new versions. Expiring keys keep their remaining time.",
            "restore monday.qbackup", "restore monday.qbackup --add-prefix monday/", "restore - < monday.qbackup",
            "restore monday.qbackup --grain cart/ann --overwrite", "restore monday.qbackup --nodes n1,n2,n3,n4 --plan plan.json")
    {
        Add(_file);
        Add(_prefix);
        Add(_overwrite);
        OptionRules.RefuseEmpty(_prefix);
        _grain.AddTo(this, _prefix);
        Option[] ofRunningCluster = [.. Options];
        _whole = new WholeRestore(this, context);
        Validators.Add(result =>
        {
            if (_whole.FindMistake(result, ofRunningCluster) is { } mistake) result.AddError(mistake);
        });
    }

    /// <inheritdoc/>
    protected override Task<int> ExecuteAsync(ParseResult parsed, CancellationToken cancellationToken) =>
        _whole.ChoiceIn(parsed.CommandResult) is null
            ? base.ExecuteAsync(parsed, cancellationToken)
            : _whole.RunAsync(parsed, plan => RestoreWithoutClusterAsync(parsed, plan, cancellationToken));

    /// <inheritdoc/>
    protected override async Task<int> ExecuteAsync(ParseResult parsed, ICluster cluster, CancellationToken cancellationToken)
    {
        string path = parsed.GetRequiredValue(_file);
        if (_grain.IsGiven(parsed))
            return await _grain.RestoreAsync(Context, parsed, cluster, path, parsed.GetValue(_overwrite), cancellationToken);
        byte[] prefix = ShellArguments.ToBytes(parsed.GetValue(_prefix) ?? "");
        if (!BackupContent.Includes(prefix))
            throw ClientException.Usage($"keys with the prefix {TextEscaper.Quote(prefix)} hold the cluster's own records; choose another");
        await using Stream file = CommandFiles.OpenRead(Context, path);
        cluster.NameTarget(Output);
        IClerk clerk = cluster.Clerk.ForSystemKeys();
        bool overwrite = parsed.GetValue(_overwrite);
        if (!overwrite) await RequireEmptyAsync(clerk, prefix, cancellationToken);
        string name = path == "-" ? "standard input" : path;
        BackupReader reader = new(file, name);
        StoreFiller store = new(clerk, "Repeat the command with --overwrite to continue") { Replaces = overwrite };
        bool hasStates = false;
        RestoredQueues queues = new(clerk, store, problem => Output.Error.WriteLine($"warning: {problem}"));
        string? conflict = null;
        await store.FillAsync(
            async () =>
            {
                long all = path != "-" && file.CanSeek ? await CheckAsync(file, name, FindConflictAsync, cancellationToken) : 0;
                using ProgressLine progress = new(Output, Context.Time, "restored");
                (long keys, long bytes) = (0, 0);
                TimesToLive times = new();
                await foreach ((ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value) in reader.ReadAsync(cancellationToken))
                {
                    if (times.TryTake(key.Span, value.Span)) continue;
                    // Backups of earlier programs contain membership tables, which must not replace those of running silos.
                    if (prefix.Length == 0 && !BackupContent.Includes(key.Span)) continue;
                    if (!hasStates && prefix.Length == 0 && key.Span.StartsWith(StateScope.StatesRoot))
                    {
                        await CatalogStore.BeginRestoreAsync(clerk, cancellationToken);
                        hasStates = true;
                    }

                    if ((conflict = await FindConflictAsync(key, value)) is not null) break;
                    if (prefix.Length == 0 && await queues.TryTakeAsync(key, value, cancellationToken)) continue;
                    await store.AddAsync(prefix.Length == 0 ? key : (byte[])[.. prefix, .. key.Span], value, times.Take(key.Span), cancellationToken);
                    progress.Report(++keys, bytes += key.Length + value.Length, all);
                }
            });
        if (hasStates) await CatalogStore.EndRestoreAsync(clerk, cancellationToken);
        if (conflict is not null)
        {
            // No repetition can complete this restore, so the queues must not wait for one.
            await queues.OpenAsync(cancellationToken);
            throw ClientException.Usage($"{conflict}. A part of {name} may be written, because it could not be checked first");
        }

        await queues.CompleteAsync(cancellationToken);
        BackupCommand.WriteSummary(Output, reader.Summary!, Json(parsed), toError: false, "restored");
        return ExitCode.Ok;

        ValueTask<string?> FindConflictAsync(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value) =>
            FindTooLarge(prefix.Length, key.Span, value.Length, cluster.MaxValueBytes) is { } problem ? new(problem)
            : prefix.Length == 0 ? RestoredQueues.FindConflictAsync(clerk, key, value, cancellationToken)
            : default;
    }

    private async Task RestoreWithoutClusterAsync(ParseResult parsed, RestorePlan? plan, CancellationToken cancellationToken)
    {
        string path = parsed.GetRequiredValue(_file);
        await using Stream file = CommandFiles.OpenRead(Context, path);
        if (path == "-" || !file.CanSeek) throw ClientException.Usage("without a cluster, the backup is read twice; name a file");
        await using BackupShards backup = new(file, path, Context.Time);
        using (ProgressLine progress = new(Output, Context.Time, "checked")) await backup.CheckAsync(progress, cancellationToken);
        plan ??= await _whole.PlanAsync(parsed, backup, cancellationToken);
        await _whole.CompleteAsync(parsed, plan, backup, Json(parsed), cancellationToken);
    }

    private static string? FindTooLarge(int prefixBytes, ReadOnlySpan<byte> key, int valueBytes, int maxValueBytes)
    {
        const int shownBytes = 60;
        int room = KeyValueLimits.Default.MaxKeyBytes - key.Length;
        if ((prefixBytes <= room && valueBytes <= maxValueBytes) || key.StartsWith(TimesToLive.Prefix)) return null;
        string name = key.Length > shownBytes ? $"{TextEscaper.Quote(key[..shownBytes])}…" : TextEscaper.Quote(key);
        return valueBytes > maxValueBytes
            ? $"the value of {name} has {valueBytes} bytes, but this store's limit is {maxValueBytes}. "
                + "Restore the backup into a new cluster with a larger maxValueBytes"
            : $"the key {name} has {key.Length + prefixBytes} bytes with the prefix, but the limit is {key.Length + room}. "
                + $"{(room > 0 ? $"Use a prefix of at most {room} bytes, or restore" : "Restore")} "
                + "the backup into a new cluster without one";
    }

    /// <summary>Reads the whole file, so that nothing is written if it is damaged or has a conflict with the store.</summary>
    /// <returns>The number of bytes in its keys and values.</returns>
    private async Task<long> CheckAsync(
        Stream file, string name, Func<ReadOnlyMemory<byte>, ReadOnlyMemory<byte>, ValueTask<string?>> findConflict,
        CancellationToken cancellationToken)
    {
        BackupReader check = new(file, name);
        using ProgressLine progress = new(Output, Context.Time, "checked");
        (long keys, long length) = (0, file.Length);
        await foreach ((ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value) in check.ReadAsync(cancellationToken))
        {
            if (await findConflict(key, value) is { } conflict) throw ClientException.Usage(conflict);
            progress.Report(++keys, check.Position, length);
        }

        file.Position = 0;
        return check.Summary!.Bytes;
    }

    /// <summary>Refuses a store that has a key of the kind that backups contain, also a reserved one.</summary>
    private static async Task RequireEmptyAsync(IClerk clerk, byte[] prefix, CancellationToken cancellationToken)
    {
        ScanRequest request = new() { Prefix = prefix, Limit = 1 };
        while (true)
        {
            ScanPage page = await clerk.ScanAsync(request, cancellationToken);
            if (page.Items is [{ Key: var key }, ..])
                request = request with { From = SkipOwn(key.Span) ?? throw NotEmpty(prefix, key.Span), Continuation = null };
            else if (page.Continuation is { } token) request = request with { Continuation = token };
            else return;
        }

        static byte[]? SkipOwn(ReadOnlySpan<byte> key) =>
            KeyFamilies.Of(key) is { Backup: not InBackup.Saved } family ? family.Range.To.ToArray() : null;
    }

    private static ClientException NotEmpty(byte[] prefix, ReadOnlySpan<byte> first)
    {
        string where = prefix.Length == 0 ? "the store is not empty" : $"there are keys with the prefix {TextEscaper.Quote(prefix)}";
        return ClientException.Usage(
            $"{where}; the first is {TextEscaper.Quote(first)}. --add-prefix P restores the backup beside them, --overwrite over them");
    }
}
