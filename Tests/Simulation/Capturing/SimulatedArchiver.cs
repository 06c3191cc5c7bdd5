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
    private static readonly KeyRules AllKeys = new(static _ => true, static _ => 0);
    private readonly Dictionary<int, string> _leaders = [];

    public SimulatedStorage Storage { get; } = new(archive.Objects, random, client.PauseAsync);

    private ShardedCluster Cluster => archive.All.Cluster;

    private long NowMs => 1 + (Cluster.World.NowUs / 1000);

    public async Task RepeatAsync()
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
            Func<Tenure, Task>[] steps = [CollectAsync, CutAsync, UploadAsync, KeepAsync];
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
        newest is null ? throw new ArchiveException("The newest segment is missing.") : Task.FromResult(true);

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
            { Sources = { Nodes = [.. Cluster.Base.Nodes.Select(static node => node.Name)] } };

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
            client.CallAsync(question.Node, AnswerTimeoutUs, node => archive.ReadChangesAsync(node.Node, question.Request))))
                .ConfigureAwait(false);
        for (int i = 0; i < answers.Length; i++) collector.Take(questions[i], answers[i], NowMs, NowMs);
        if (collector.TrySeal() is { } batch) tenure.Spool.Add(batch);
        if (!collector.Sources.HasGap) return;
        archive.All.Marks.Reached("archive: a gap");
        tenure.Collector = null;
    }

    private async Task CutAsync(Tenure tenure)
    {
        await client.PauseAsync(random.Between(0, 100_000)).ConfigureAwait(false);
        ChangeCollector? collector = tenure.Collector;
        if ((collector?.HasWaitingCut ?? tenure.Spool.Count > 0) || client.ChooseMap() is not { } map) return;
        long callUs = Cluster.World.NowUs;
        if (await (tenure.Cutter ??= new Cutter(this)).TryCutAsync(map, mayHold: !random.OneIn(4)).ConfigureAwait(false) is not { } cut)
            return;
        if (tenure.Collector != collector) return;
        collector = tenure.Collector ??= Collect(new ObjectHeader { Run = Guid.NewGuid(), To = cut.Revisions });
        collector.Add(cut, NowMs, NowMs, NowMs);
        tenure.Cuts.Add(new TakenCut(collector.Run, cut with { Number = collector.LastCut, TimeMs = NowMs }, callUs, Cluster.World.NowUs));
    }

    private async Task UploadAsync(Tenure tenure)
    {
        if (tenure.Spool.Count == 0) return;
        int count = await tenure.Log.AppendAsync([.. tenure.Spool], default).ConfigureAwait(false);
        tenure.Spool.RemoveRange(0, count);
        tenure.IsFenced = count == 0;
        if (tenure.IsFenced) archive.All.Marks.Reached("archive: a writer is fenced");
        ObjectHeader stored = tenure.Log.Last.Header;
        archive.Stored.AddRange(tenure.Cuts.Where(IsStored));
        tenure.Cuts.RemoveAll(IsStored);

        bool IsStored(TakenCut cut) => cut.Run == stored.Run && cut.Cut.Number <= stored.LastCut;
    }

    private async Task KeepAsync(Tenure tenure)
    {
        Upkeep upkeep = new(tenure.Objects, TimeSpan.FromDays(1));
        LogWriter.Position last = tenure.Log.Last;
        ArchiveListing listing = await ArchiveListing.ReadAsync(Storage, default).ConfigureAwait(false);
        await upkeep.DeleteAsync(listing, nowMs: null, default).ConfigureAwait(false);
        if (await upkeep.ReadBackAsync(listing, last, default).ConfigureAwait(false) is { Base: null } || random.OneIn(8))
            await WriteBaseAsync(tenure).ConfigureAwait(false);
        await upkeep.PackAsync(listing, default).ConfigureAwait(false);
    }

    // Some bases are read from several captures.
    private async Task WriteBaseAsync(Tenure tenure)
    {
        if (tenure.Collector is not { } collector || tenure.Log.Last.Header.Run != collector.Run) return;
        long[] from = [.. collector.Positions];
        BaseWriter writer = new(tenure.Objects, tenure.Log.Last.Number + 1, Cluster.Options.Shards, KeyValueLimits.Default, AllKeys);
        for (int shard = 0; shard < from.Length;)
        {
            if (client.ChooseMap() is not { } map) return;
            (ObservedCapture? capture, CapturedPart[] parts) = await client.OpenAsync(map).ConfigureAwait(false);
            for (int end = random.OneIn(3) ? shard + 1 : from.Length; capture is not null && shard < end; shard++)
            {
                CapturedPart part = parts.Single(part => part.Shards.Any(status => status.Shard.Value == shard));
                // A request may arrive after its timeout, when the loop has moved on.
                int asked = shard;
                byte[]? page = await client.CallAsync(
                    part.Node.Name, AnswerTimeoutUs, node => Task.FromResult(node.Read(part.Ticket, asked, KeyRange.All)))
                    .ConfigureAwait(false);
                if (page is null) break;
                AddItems(writer, shard, page);
            }

            client.Drop(parts);
            if (capture is null) return;
        }

        await writer.FlushAsync(default).ConfigureAwait(false);
        for (long wanted = collector.LastCut + 2; tenure.Log.Last.Header.LastCut < wanted || tenure.Collector != collector;)
        {
            if (tenure.IsFenced || archive.All.IsStopped || tenure.Collector != collector) return;
            await client.PauseAsync(10_000).ConfigureAwait(false);
        }

        await writer.CompleteAsync(from, tenure.Log.Last.Header, default).ConfigureAwait(false);
        archive.Bases++;
    }

    private static void AddItems(BaseWriter writer, int shard, byte[] page)
    {
        for (PayloadReader reader = new(page); !reader.AtEnd;)
        {
            (byte[] key, long version) = (reader.Bytes().ToArray(), reader.Varint());
            writer.Add(new Change(shard, ChangeKind.Put, version, key, reader.Bytes().ToArray(), 0));
        }
    }

    private sealed record Tenure(ArchiveObjects Objects, LogWriter Log)
    {
        public List<Batch> Spool { get; } = [];

        public List<TakenCut> Cuts { get; } = [];

        public ChangeCollector? Collector { get; set; }

        public Cutter? Cutter { get; set; }

        public bool IsFenced { get; set; }
    }
}
