using System.CommandLine;
using System.Text.Json;
using Quorleans.Clerk;
using Quorleans.Client.Backup;
using Quorleans.Client.Loss;
using Quorleans.Client.States;
using Quorleans.GrainInterfaces;

namespace Quorleans.Client.Commands;

/// <summary><c>accept-loss GROUP</c>: drops the keys that no replica can read, or takes them from a backup.</summary>
internal sealed class AcceptLossCommand : ClusterCommand
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(200), CallTimeout = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan PrepareTimeout = TimeSpan.FromSeconds(3);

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
            "doctor lists their ranges. The group pauses while it writes their shards again. The command then repairs grain states, "
            + "indexes and queues, and lists their losses. It remembers the ranges until it has run with --from.",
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

            (string keeper, MemberStatus[] others, LostKeys[] known) = await ChooseKeeperAsync(parsed, cluster, group, cancellationToken);
            MembershipOptions options = new() { Progress = new MembershipCommand.Reporter(Output, Json(parsed), Context.Time).Report };
            foreach (MemberStatus other in others) await cluster.Members.RemoveReplicaAsync(group, other.Node, options, cancellationToken);
            LossRepair repair = new(new GrainStore(cluster), group, text => Say(parsed, text));
            using (CancellationTokenSource timeout = new(PrepareTimeout, Context.Time))
            {
                if (known.Length > 0) await repair.TryPrepareAsync(known, timeout.Token);
            }

            // Grains and queues wait for the repair, so it precedes the copies. A group must get those even if the repair fails.
            LostKeys[] lost = await DropAsync(cluster, group, keeper, cancellationToken);
            Task<bool> hasLoss = repair.RunAsync(lost, backup is null ? null : new BackupReader(backup, path!), cancellationToken);
            await ((Task)hasLoss).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            foreach (MemberStatus other in others) await cluster.Members.AddReplicaAsync(group, other.Node, options, cancellationToken);
            if (await hasLoss) return ExitCode.Ok;
            if (backup is not null)
                throw new ClientException($"{group} has no lost keys, so nothing was restored") { ExitCode = ExitCode.NotMet };
            Say(parsed, $"{group} has no lost keys");
            return ExitCode.Ok;
        });

    /// <returns>The node whose replica stays, the members to remove, and the lost ranges.</returns>
    private async Task<(string, MemberStatus[], LostKeys[])> ChooseKeeperAsync(
        ParseResult parsed, ICluster cluster, string group, CancellationToken cancellationToken)
    {
        ReplicaStatus leader = await cluster.Members.GetMembersAsync(group, cancellationToken);
        ReplicaStatus? keeper = (await cluster.GetReplicasAsync(cancellationToken)).Select(static replica => replica.Status)
            .Where(status => status is { Lost.Length: > 0 } && status.Group == group && leader.Voters.Contains(status.Node))
            .MaxBy(static status => (status!.AppliedIndex, status.IsLeader));
        if (keeper is null) return (leader.Node, [], []);
        MemberStatus[] others = [.. leader.Members.Where(member => member.Node != keeper.Node)];
        return others.Length == 0 || parsed.GetValue(_rebuild)
            ? (keeper.Node, others, keeper.Lost!)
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

    private void Say(ParseResult parsed, string text)
    {
        if (Json(parsed)) Output.WriteJson(line => line.WriteString("text", text));
        else Output.Out.WriteLine(text);
    }
}
