using System.Text;
using Quorleans.Clerk;
using Quorleans.KeyValue;
using Quorleans.Raft.Node;

namespace Quorleans.Simulation;

/// <summary>
/// A client process that opens captures in the steps of <c>StoreCapture</c>, by the real rules of <see cref="CaptureParts"/>. It reads one
/// key at a time, sometimes slowly, so that nodes restart and take other captures between two reads.
/// </summary>
internal sealed class SimulatedCapturer(SimulatedCaptures all, string name, SimulationRandom random)
    : SimulatedProcess(all.Cluster.World, name)
{
    private const long AnswerTimeoutUs = 300_000, CallTimeoutUs = 2_000_000;
    private const int SlowReads = 40;
    private readonly Queue<ShardMap> _maps = new();

    internal void Start(Func<Task>? work = null)
    {
        Begin();
        all.Run(work ?? RepeatAsync);
    }

    private async Task RepeatAsync()
    {
        while (!all.IsStopped)
        {
            await PauseAsync(random.Between(0, 200_000)).ConfigureAwait(false);
            if (all.IsStopped || ChooseMap() is not { } map) continue;
            (ObservedCapture? capture, CapturedPart[] parts) = await OpenAsync(map).ConfigureAwait(false);
            if (capture is null) Drop(parts);
            else all.Run(() => ReadAsync(capture, parts));
        }
    }

    // A client may be paused after it has read the map, so some maps are old.
    internal ShardMap? ChooseMap()
    {
        if (all.Cluster.Map is not { } map) return null;
        _maps.Enqueue(map);
        if (_maps.Count > 8) _maps.Dequeue();
        return random.OneIn(8) ? _maps.Peek() : map;
    }

    internal async Task<(ObservedCapture? Capture, CapturedPart[] Parts)> OpenAsync(ShardMap map)
    {
        List<GroupPlace> groups = CaptureParts.GroupsOf(map);
        string[] names = [.. groups.Select(static group => GroupNames.Of(group.Gid))];
        string?[] leaders = await Task.WhenAll(groups.Select(FindLeaderAsync)).ConfigureAwait(false);
        if (leaders.Contains(null)) return (null, []);

        long callUs = World.NowUs;
        long[] holds = await Task.WhenAll(
            names.Select((group, i) => CallAsync(leaders[i]!, AnswerTimeoutUs, node => node.HoldAsync(group)))).ConfigureAwait(false);
        // These writes follow the capture, and race with the commits that it waits for.
        if (random.OneIn(2)) all.Workload.WriteOtherKeys(random);
        CapturedPart?[] answers = await Task.WhenAll(names.Select((group, i) => holds[i] == 0
            ? Task.FromResult<CapturedPart?>(null)
            : CallAsync(leaders[i]!, CallTimeoutUs, node => node.CaptureAsync(group, holds[i])))).ConfigureAwait(false);
        CapturedPart[] parts = [.. answers.OfType<CapturedPart>()];
        if (parts.Length < answers.Length || !await CompleteAsync(map, parts).ConfigureAwait(false)) return (null, parts);

        World.Trace?.Line($"{Name} opens a capture: {string.Join(", ", parts.Select(static part => $"{part.Group}/{part.Node.Name}"))}");
        all.Marks.Reached(parts.Length == 1 ? "capture: of one group" : "capture: of several groups");
        ObservedCapture capture = new(callUs, World.NowUs);
        all.Workload.Captures.Add(capture);
        return (capture, parts);
    }

    private async Task<bool> CompleteAsync(ShardMap map, CapturedPart[] parts)
    {
        IEnumerable<ShardStatus> shards = parts.SelectMany(static part => part.Shards);
        if (CaptureParts.FindMoving(map, shards.Select(static shard => (shard.Shard.Value, shard.Epoch))) >= 0) return false;
        byte[][] committed = [.. parts.SelectMany(static part => part.Committed)];
        bool[] done = await Task.WhenAll(parts.Select(part => CaptureParts.FindCommitted(part.Prepared, committed) is { Length: > 0 } late
            ? CallAsync(part.Node.Name, CallTimeoutUs, node => node.CommitAsync(part.Ticket, late))
            : Task.FromResult(true))).ConfigureAwait(false);
        return !done.Contains(false);
    }

    internal async Task<string?> FindLeaderAsync(GroupPlace group)
    {
        TaskCompletionSource<string?> leader = new();
        int open = group.Nodes.Length;
        foreach (ControllerNode replica in group.Nodes)
        {
            all.Run(async () =>
            {
                if (await CallAsync(replica.Name, AnswerTimeoutUs, node => node.LeadsAsync(GroupNames.Of(group.Gid))).ConfigureAwait(false))
                    leader.TrySetResult(replica.Name);
                else if (--open == 0) leader.TrySetResult(null);
            });
        }

        return await leader.Task.ConfigureAwait(false);
    }

    private async Task ReadAsync(ObservedCapture capture, CapturedPart[] parts)
    {
        string[] keys = [.. all.Workload.Keys];
        // A slow reader goes on after failed reads: its ticket must never work again.
        (int reads, long longestPauseUs) = random.OneIn(2) ? (2 * keys.Length, 5_000) : (SlowReads, 600_000);
        for (int i = 0; i < reads; i++)
        {
            await ReadAsync(capture, parts, keys[i % keys.Length]).ConfigureAwait(false);
            await PauseAsync(random.Between(0, longestPauseUs)).ConfigureAwait(false);
        }

        // Some clients die instead, and their captures stay.
        if (random.OneIn(2)) Drop(parts);
    }

    private async Task ReadAsync(ObservedCapture capture, CapturedPart[] parts, string key)
    {
        byte[] bytes = Encoding.ASCII.GetBytes(key);
        ShardId shard = all.Cluster.Options.Shards.Of(bytes);
        CapturedPart part = parts.Single(part => part.Shards.Any(status => status.Shard == shard));
        byte[]? page = await CallAsync(part.Node.Name, AnswerTimeoutUs, node =>
        {
            if (node.Life != part.Life) all.Marks.Reached("capture: read after a restart of its node");
            return Task.FromResult(node.Read(part.Ticket, shard.Value, KeyRange.OfKey(bytes)));
        }).ConfigureAwait(false);
        if (page is null) return;
        (string, string?, long) read = Decode(key, page);
        World.Trace?.Line($"{Name} reads {read} from its capture of {capture.ReturnUs} us");
        if (!capture.Reads.Contains(read)) capture.Reads.Add(read);
    }

    private static (string Key, string? Value, long Version) Decode(string key, byte[] page)
    {
        if (page.Length == 0) return (key, null, 0);
        PayloadReader reader = new(page);
        reader.Bytes();
        long version = reader.Varint();
        return (key, Encoding.ASCII.GetString(reader.Bytes()), version);
    }

    internal void Drop(CapturedPart[] parts)
    {
        foreach (CapturedPart part in parts)
            all.Cluster.Network.Request(RequestTo(part.Node.Name), this, (node, _) => all.NodeOf(node).Drop(part.Ticket), static _ => { });
    }

    /// <summary>Calls a node. Returns the default value if the node refuses or does not answer.</summary>
    internal Task<T?> CallAsync<T>(string node, long timeoutUs, Func<NodeCapturing, Task<T>> call)
    {
        TaskCompletionSource<T?> answer = new();
        Packet request = RequestTo(node);
        all.Cluster.Network.Request(request, this, (receiver, _) => all.Run(() => AnswerAsync(receiver)), _ => Fail());
        After(timeoutUs, Fail);
        return answer.Task;

        void Fail() => answer.TrySetResult(default);

        async Task AnswerAsync(SimulatedNode receiver)
        {
            int life = receiver.Life;
            T? result = default;
            try
            {
                result = await call(all.NodeOf(receiver)).ConfigureAwait(false);
            }
            catch (RaftRefusedException)
            {
                // The replica has stopped.
            }

            Packet reply = request with { Kind = PacketKind.ClientReply, From = node, To = Name };
            if (receiver.Life == life) all.Cluster.Network.Reply(reply, this, Life, () => answer.TrySetResult(result), Fail);
        }
    }

    private Packet RequestTo(string node) => new(PacketKind.ClientRequest, Name, node, "", default, default, World.NowUs);

    internal Task PauseAsync(long delayUs)
    {
        TaskCompletionSource passed = new();
        After(delayUs, passed.SetResult);
        return passed.Task;
    }
}
