using Quorleans.Archive;
using Quorleans.KeyValue;

namespace Quorleans.Simulation;

/// <summary>
/// A node that believes that it leads, and writes the archive with the product's parts. Two of them take it from each other all the time.
/// It cuts, packs and writes bases much more often than a real one.
/// </summary>
/// <param name="archive">The archive and its checks.</param>
/// <param name="client">Reaches the nodes.</param>
/// <param name="random">Its own random numbers.</param>
internal sealed class SimulatedArchiver(SimulatedArchive archive, SimulatedCapturer client, SimulationRandom random)
    : IGroupCuts, IWriterRegistry
{
    private const long AnswerTimeoutUs = 300_000;
    private static readonly KeyRules AllKeys = new(ArchivedKeys.Includes, static _ => 0);
    private readonly Dictionary<int, string> _leaders = [];

    // Until then the changes come from the windows, as before an upgrade.
    private readonly long _tailsFromUs = random.OneIn(2) ? 0 : random.Between(0, 4_000_000);
    private readonly bool _dropsTails = random.OneIn(4);

    public SimulatedStorage Storage { get; } = new(archive.Objects, random, client.PauseAsync);

    private ShardedCluster Cluster => archive.All.Cluster;

    private long NowMs => 1 + (Cluster.World.NowUs / 1000);

    // It runs fast, so that stamps must fill in for late cuts. Cuts have even times, and stamps odd ones.
    private long CalendarMs => 2 * (1 + (Cluster.World.NowUs / 20));

    public Task RepeatAsync() => Task.WhenAll(WriteAsync(), StampAsync());

    private async Task WriteAsync()
    {
        while (!archive.All.IsStopped)
        {
            await client.PauseAsync(random.Between(0, 1_500_000)).ConfigureAwait(false);
            // Once the faults are over, one writer must get through.
            if (Storage.IsCalm && archive.Writers[0] != this) return;
            ArchiveObjects objects = new(Storage, new ArchiveKeys(null));
            LogWriter? log = null;
            await TryAsync(async () => log = await LogWriter.TryTakeOverAsync(objects, this, Guid.Empty, Guid.NewGuid(), default))
                .ConfigureAwait(false);
            if (log is null) continue;
            Tenure tenure = new(objects, log);
            if (log.Last.Header.Run != Guid.Empty) tenure.Collector = Collect(log.Last.Header);
            Func<Tenure, Task>[] steps = [CollectAsync, CutAsync, UploadAsync, TrimAsync, KeepAsync];
            await Task.WhenAll(steps.Select(step => LoopAsync(tenure, step))).ConfigureAwait(false);
        }
    }

    async Task<GroupCut?> IGroupCuts.ReadAsync(GroupPlace group, long hold)
    {
        if (hold == 0 && await client.FindLeaderAsync(group).ConfigureAwait(false) is { } leader) _leaders[group.Gid] = leader;
        // These writes follow the other groups' reads.
        if (random.OneIn(4)) await client.PauseAsync(random.Between(0, hold == 0 ? 300_000 : 30_000)).ConfigureAwait(false);
        return !_leaders.TryGetValue(group.Gid, out string? node) ? null
            : await client.CallAsync(node, AnswerTimeoutUs, own => own.CutAsync(GroupNames.Of(group.Gid), hold)).ConfigureAwait(false);
    }

    Task<long> IGroupCuts.HoldAsync(GroupPlace group, int holdMs) =>
        client.CallAsync(_leaders[group.Gid], AnswerTimeoutUs, node => node.HoldAsync(GroupNames.Of(group.Gid), holdMs));

    Task<bool> IWriterRegistry.CheckAsync(long number, ObjectHeader? newest, CancellationToken cancellationToken) =>
        newest is null ? throw new ArchiveException(ArchiveError.Missing, "The newest segment is missing.") : Task.FromResult(true);

    Task IWriterRegistry.ReserveAsync(Guid writer, long number, CancellationToken cancellationToken) => Task.CompletedTask;

    private static async Task TryAsync(Func<Task> step)
    {
        try
        {
            await step().ConfigureAwait(false);
        }
        catch (ArchiveException)
        {
            // A lost response, or an object that the other writer has deleted.
        }
    }

    private ChangeCollector Collect(ObjectHeader last) =>
        new(last, random.Of(Cluster.Base.Nodes).Name, AllKeys, NowMs)
            { AnswerBytes = random.Of([2_000, 1 << 20]), Nodes = [.. Cluster.Base.Nodes.Select(static node => node.Name)] };

    private async Task LoopAsync(Tenure tenure, Func<Tenure, Task> step)
    {
        while (!tenure.IsFenced && !archive.All.IsStopped)
        {
            await TryAsync(() => step(tenure)).ConfigureAwait(false);
            await client.PauseAsync(random.Between(1_000, 30_000)).ConfigureAwait(false);
        }
    }

    private async Task CollectAsync(Tenure tenure)
    {
        if (tenure.Collector is not { } collector) return;
        List<ChangeCollector.Question> questions = collector.Ask(NowMs);
        byte[]?[] answers = await Task.WhenAll(questions.Select(question =>
            client.CallAsync(question.Node, AnswerTimeoutUs, node => archive.ReadChangesAsync(node, question.Request))))
                .ConfigureAwait(false);
        for (int i = 0; i < answers.Length; i++) collector.Take(questions[i], answers[i], NowMs, CalendarMs);
        if (collector.TrySeal() is { } batch) tenure.Spool.Add(batch);
        if (collector.Gap is { } reason) (tenure.Collector, tenure.Gap) = (null, reason);
    }

    private async Task<bool> SendAsync(TailCommand command)
    {
        return client.ChooseMap() is { } map
            && !(await Task.WhenAll(Cutter.GroupsOf(map).Select(SendToAsync)).ConfigureAwait(false)).Contains(false);

        async Task<bool> SendToAsync(GroupPlace group) => await client.FindLeaderAsync(group).ConfigureAwait(false) is { } leader
            && await client.CallAsync(leader, AnswerTimeoutUs, node => node.SendAsync(GroupNames.Of(group.Gid), command))
                .ConfigureAwait(false);
    }

    // Also while nobody writes the archive. The network may repeat a stamp, so its moment has no known end.
    private async Task StampAsync()
    {
        while (!archive.All.IsStopped)
        {
            await client.PauseAsync(random.Between(10_000, 200_000)).ConfigureAwait(false);
            if (archive.Stamps.TryAdd(CalendarMs + 1, Cluster.World.NowUs))
                await SendAsync(TailCommand.Stamp(CalendarMs + 1)).ConfigureAwait(false);
            if (!_dropsTails || Storage.IsCalm || !random.OneIn(8)) continue;
            archive.HasDropped = true;
            await SendAsync(random.OneIn(4) ? TailCommand.Stop : TailCommand.Shorten(0)).ConfigureAwait(false);
        }
    }

    private async Task TrimAsync(Tenure tenure)
    {
        if (tenure.Trim is not { } revisions) return;
        tenure.Trim = null;
        await SendAsync(TailCommand.Trim(revisions)).ConfigureAwait(false);
    }

    private async Task CutAsync(Tenure tenure)
    {
        await client.PauseAsync(random.Between(0, 100_000)).ConfigureAwait(false);
        ChangeCollector? collector = tenure.Collector;
        if ((collector?.HasWaitingCut ?? tenure.Spool.Count > 0) || client.ChooseMap() is not { } map) return;
        collector?.Map = map;
        long callUs = Cluster.World.NowUs;
        if (await (tenure.Cutter ??= new Cutter(this)).TryCutAsync(map, mayHold: !random.OneIn(4)).ConfigureAwait(false) is not { } cut)
            return;
        if (tenure.Collector != collector) return;
        collector = tenure.Collector ??= Collect(ChangeCollector.NewRun(cut, tenure.Gap));
        collector.Add(cut, NowMs, NowMs, CalendarMs);
        tenure.Cuts.Add(new TakenCut(collector.Run, cut with { TimeMs = CalendarMs }, callUs, Cluster.World.NowUs));
        if (cut.Digests is null && callUs >= _tailsFromUs)
            await SendAsync(TailCommand.Start((long)(random.Next() >> 1), random.Of([1, 100, 1_000]))).ConfigureAwait(false);
    }

    private async Task UploadAsync(Tenure tenure)
    {
        if (tenure.Spool.Count == 0) return;
        ObjectHeader before = tenure.Log.Last.Header;
        int count = await tenure.Log.AppendAsync([.. tenure.Spool], default).ConfigureAwait(false);
        foreach (Batch batch in tenure.Spool.Take(count)) (tenure.StoredCuts, tenure.Trim) = (batch.OwnCuts, batch.Trim ?? tenure.Trim);
        tenure.Spool.RemoveRange(0, count);
        tenure.IsFenced = count == 0;
        if (tenure.IsFenced) archive.All.Marks.Reached("archive: a writer is fenced");
        ObjectHeader stored = tenure.Log.Last.Header;
        if (stored.Run != before.Run && stored.Gap is { } reason) archive.OnGap(before, reason);
        archive.Stored.AddRange(tenure.Cuts.Where(IsStored));
        tenure.Cuts.RemoveAll(IsStored);

        bool IsStored(TakenCut cut) => cut.Run == stored.Run && cut.Cut.TimeMs <= stored.LastCutMs;
    }

    private async Task KeepAsync(Tenure tenure)
    {
        Upkeep upkeep = new(tenure.Objects, TimeSpan.FromDays(1));
        LogWriter.Position last = tenure.Log.Last;
        ArchiveListing listing = await ArchiveListing.ReadAsync(Storage, default).ConfigureAwait(false);
        await upkeep.DeleteAsync(listing, nowMs: null, default).ConfigureAwait(false);
        if (await upkeep.ReadBackAsync(listing, last, default).ConfigureAwait(false) is not { Base: { } basis }
            || Upkeep.IsOutdated(basis, last.Header) || random.OneIn(8))
            await WriteBaseAsync(tenure).ConfigureAwait(false);
        await upkeep.PackAsync(listing, static () => true, default).ConfigureAwait(false);
    }

    // Some bases are read from several captures.
    private async Task WriteBaseAsync(Tenure tenure)
    {
        if (tenure.Collector is not { } collector || tenure.Log.Last.Header.Run != collector.Run) return;
        long[] from = [.. collector.Positions];
        BaseWriter writer = new(tenure.Objects, tenure.Log.Last.Number + 1, Cluster.Options.Shards, KeyValueLimits.Default, AllKeys)
        {
            HasTails = collector.UsesTails,
        };
        for (int shard = 0; shard < from.Length;)
        {
            if (client.ChooseMap() is not { } map) return;
            (ObservedCapture? capture, CapturedPart[] parts) = await client.OpenAsync(map).ConfigureAwait(false);
            for (int end = random.OneIn(3) ? shard + 1 : from.Length; capture is not null && shard < end; shard++)
            {
                CapturedPart part = parts.Single(part => part.Shards.Any(status => status.Shard.Value == shard));
                // A request may arrive after its timeout, when the loop has moved on.
                int asked = shard;
                List<Change>? page = await client.CallAsync(
                    part.Node.Name, AnswerTimeoutUs, node => Task.FromResult(node.ReadItems(part.Ticket, asked)))
                    .ConfigureAwait(false);
                if (page is null) break;
                foreach (Change item in page) writer.Add(item);
            }

            client.Drop(parts);
            if (capture is null) return;
        }

        await writer.FlushAsync(default).ConfigureAwait(false);
        for (long wanted = collector.OwnCuts + 2; tenure.StoredCuts < wanted || tenure.Collector != collector;)
        {
            if (tenure.IsFenced || archive.All.IsStopped || tenure.Collector != collector) return;
            await client.PauseAsync(10_000).ConfigureAwait(false);
        }

        await writer.CompleteAsync(from, tenure.Log.Last.Header, default).ConfigureAwait(false);
        archive.Bases++;
    }

    private sealed record Tenure(ArchiveObjects Objects, LogWriter Log)
    {
        public List<Batch> Spool { get; } = [];

        public List<TakenCut> Cuts { get; } = [];

        public ChangeCollector? Collector { get; set; }

        public Cutter? Cutter { get; set; }

        public long StoredCuts { get; set; }

        public long[]? Trim { get; set; }

        public string? Gap { get; set; }

        public bool IsFenced { get; set; }
    }
}
