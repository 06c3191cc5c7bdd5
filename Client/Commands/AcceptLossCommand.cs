using System.CommandLine;
using System.Text.Json;
using Quorleans.Clerk;
using Quorleans.Client.Backup;
using Quorleans.GrainInterfaces;
using Quorleans.Hosting;
using Quorleans.KeyValue;
using Quorleans.Providers.Indexes;

namespace Quorleans.Client.Commands;

/// <summary><c>accept-loss GROUP</c>: drops the keys that no replica can read, or takes them from a backup.</summary>
internal sealed class AcceptLossCommand : ClusterCommand
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(200), CallTimeout = TimeSpan.FromSeconds(10);

    private readonly Argument<string> _group = MembershipCommand.Group();

    private readonly Option<string?> _backup = new("--from")
    {
        Description = "A backup. Its keys in the lost ranges are written, unless the store has them.", HelpName = "FILE",
    };

    private readonly Option<bool> _rebuild = new("--rebuild")
    {
        Description = "Needed if the group has several replicas: keep one, and build the others again from it.",
    };

    public AcceptLossCommand(ClientContext context)
        : base(context, "accept-loss", "Drop the keys that are damaged on all replicas, or take them from a backup.",
            "doctor lists their ranges. The group pauses while it writes their shards again.",
            "accept-loss g1", "accept-loss g1 --from monday.qbackup")
    {
        Add(_group);
        Add(_backup);
        Add(_rebuild);
        OptionRules.RefuseEmpty(_backup);
    }

    /// <inheritdoc/>
    protected override string? OutcomeHint => "repeat the command; members GROUP shows whether add-replica is needed";

    /// <inheritdoc/>
    protected override Task<int> ExecuteAsync(ParseResult parsed, ICluster cluster, CancellationToken cancellationToken) =>
        MembershipCommand.ExplainAsync(async () =>
        {
            (string group, string? path) = (parsed.GetRequiredValue(_group), parsed.GetValue(_backup));
            await using Stream? backup = path is null ? null : CommandFiles.OpenRead(Context, path);
            if (backup is not null)
            {
                if (!backup.CanSeek) throw ClientException.Usage("--from needs a file, because it checks the backup first");
                await new BackupReader(backup, path!).ReadAsync(cancellationToken).LongCountAsync(cancellationToken);
                backup.Position = 0;
            }

            (string keeper, MemberStatus[] others) = await ChooseKeeperAsync(parsed, cluster, group, cancellationToken);
            MembershipOptions options = new() { Progress = new MembershipCommand.Reporter(Output, Json(parsed), Context.Time).Report };
            foreach (MemberStatus other in others) await cluster.Members.RemoveReplicaAsync(group, other.Node, options, cancellationToken);
            LostKeys[] lost = await DropAsync(cluster, group, keeper, cancellationToken);
            if (lost.Length == 0) Say(parsed, $"{group} has no lost keys");
            foreach (LostKeys range in lost) Say(parsed, $"accepted the loss in {LostKeysText.Of(range)}");
            foreach (MemberStatus other in others) await cluster.Members.AddReplicaAsync(group, other.Node, options, cancellationToken);

            // The indexes may have lost entries, or name lost states.
            IClerk clerk = cluster.Clerk.ForSystemKeys();
            KeyRange reserved = KeyRange.OfPrefix("$"u8);
            bool affectsIndexes = lost.Any(range => !reserved.Intersect(new KeyRange(range.From, range.To)).IsEmpty);
            if (affectsIndexes) await CatalogStore.BeginRestoreAsync(clerk, cancellationToken);
            if (backup is not null) await RestoreAsync(parsed, cluster, new BackupReader(backup, path!), lost, cancellationToken);
            if (affectsIndexes) await CatalogStore.EndRestoreAsync(clerk, cancellationToken);
            return ExitCode.Ok;
        });

    /// <returns>The node whose replica stays, and the members to remove.</returns>
    private async Task<(string, MemberStatus[])> ChooseKeeperAsync(
        ParseResult parsed, ICluster cluster, string group, CancellationToken cancellationToken)
    {
        ReplicaStatus leader = await cluster.Members.GetMembersAsync(group, cancellationToken);
        ReplicaStatus? keeper = (await cluster.GetReplicasAsync(cancellationToken)).Select(static replica => replica.Status)
            .Where(status => status is { Lost.Length: > 0 } && status.Group == group && leader.Voters.Contains(status.Node))
            .MaxBy(static status => (status!.AppliedIndex, status.IsLeader));
        if (keeper is null) return (leader.Node, []);
        MemberStatus[] others = [.. leader.Members.Where(member => member.Node != keeper.Node)];
        return others.Length == 0 || parsed.GetValue(_rebuild)
            ? (keeper.Node, others)
            : throw new ClientException($"{group} has several replicas. With --rebuild, the command keeps only that on {keeper.Node}, "
                + "and builds the others again from it. Copy their data directories first");
    }

    private async Task<LostKeys[]> DropAsync(ICluster cluster, string group, string node, CancellationToken cancellationToken)
    {
        while (true)
        {
            OperatorReply reply = await cluster.OperateAsync(node, grain => grain.AcceptLoss(group), CallTimeout, cancellationToken);
            if (reply.Error is { } error) throw new ClientException(error);
            if (JsonSerializer.Deserialize<LostKeys[]>(reply.Json, JsonSerializerOptions.Web) is { } lost) return lost;
            await Task.Delay(Pause, Context.Time, cancellationToken);
        }
    }

    private async Task RestoreAsync(
        ParseResult parsed, ICluster cluster, BackupReader backup, LostKeys[] lost, CancellationToken cancellationToken)
    {
        ShardFunction shards = cluster.Clerk.Shards;
        ILookup<int, KeyRange> ranges = lost.ToLookup(static range => range.Shard, static range => new KeyRange(range.From, range.To));
        IClerk clerk = cluster.Clerk.ForSystemKeys();
        StoreFiller store = new(clerk, "Repeat the command to continue") { Replaces = false };
        TimesToLive times = new();
        await store.FillAsync(async () =>
        {
            await foreach ((ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value) in backup.ReadAsync(cancellationToken))
            {
                if (times.TryTake(key.Span, value.Span)) continue;
                long? lifeMs = times.Take(key.Span);
                if (!BackupContent.Includes(key.Span) || !ranges[shards.Of(key.Span).Value].Any(range => range.Contains(key.Span)))
                    continue;
                if ((await clerk.GetAsync(key, cancellationToken)).Version != 0) continue;
                Say(parsed, $"restoring {TextEscaper.Quote(key.Span)}");
                await store.AddAsync(key, value, lifeMs, cancellationToken);
            }
        });
    }

    private void Say(ParseResult parsed, string text)
    {
        if (Json(parsed)) Output.WriteJson(line => line.WriteString("text", text));
        else Output.Out.WriteLine(text);
    }
}
