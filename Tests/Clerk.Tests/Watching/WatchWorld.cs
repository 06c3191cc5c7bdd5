using System.Text;
using Quorleans.Clerk.Tests.World;
using Quorleans.GrainInterfaces;
using Quorleans.KeyValue;
using Quorleans.KeyValue.Store;
using Quorleans.Raft;
using Xunit;

namespace Quorleans.Clerk.Tests.Watching;

/// <summary>A change as it must be delivered.</summary>
internal readonly record struct Expected(WatchEventKind Kind, string Key, string Value, long Version);

/// <summary>
/// Three replicas of one group with the real store and the real desk for watches. There is no consensus here: every write is committed, and each replica applies it later.
/// </summary>
internal sealed class WatchWorld
{
    public static readonly ShardFunction Shards = ShardFunction.HashTag(3);
    private static readonly GroupRef Group = new(1, 1);
    private readonly List<byte[]> _log = [];
    private readonly SortedDictionary<string, (string Value, long Version)> _data = new(StringComparer.Ordinal);
    private readonly long _windowBytes;
    private long _sequence;

    public WatchWorld(Random random, long windowBytes)
    {
        (Random, _windowBytes) = (random, windowBytes);
        Truth = [.. Enumerable.Range(0, Shards.ShardCount).Select(static _ => new List<Expected>())];
        Nodes = [.. Enumerable.Range(1, 3).Select(number => new Node(this, $"n{number}"))];
        Elect(0);
    }

    public VirtualTime Time { get; } = new();

    public Random Random { get; }

    /// <summary>All changes of each shard: the one with revision r stands at r - 1.</summary>
    public List<Expected>[] Truth { get; }

    public IReadOnlyDictionary<string, (string Value, long Version)> Data => _data;

    public IReadOnlyList<Node> Nodes { get; }

    public int Leader { get; private set; }

    /// <summary>Whether messages are lost and late.</summary>
    public bool IsFaulty { get; set; }

    /// <summary>The history that the nodes name; 0 as in an earlier program.</summary>
    public long History { get; set; } = 1;

    /// <summary>The cluster version that the nodes name.</summary>
    public int ClusterVersion { get; set; } = ClusterFormats.Newest;

    /// <summary>The reason why the nodes refuse the user; null if they do not.</summary>
    public string? Refusal { get; set; }

    public static int ShardOf(string key) => Shards.Of(Encoding.UTF8.GetBytes(key)).Value;

    public void Write(OperationKind kind, string key, string value)
    {
        var builder = new WriteBatchBuilder(KeyValueLimits.Default);
        builder.Begin(new ClientId(1));
        Assert.True(builder.TryAdd(new WriteOperation { Kind = kind, Sequence = ++_sequence, Floor = _sequence - 1, Key = Encoding.UTF8.GetBytes(key), Value = Encoding.UTF8.GetBytes(value) }));
        _log.Add(builder.ToArray());
        List<Expected> shard = Truth[ShardOf(key)];
        bool exists = _data.TryGetValue(key, out (string Value, long Version) old);
        long version = shard.Count + 1;
        if (kind == OperationKind.Delete)
        {
            if (!exists) return;
            _data.Remove(key);
            shard.Add(new Expected(WatchEventKind.Delete, key, "", version));
            return;
        }

        bool appends = kind == OperationKind.Append && exists;
        _data[key] = (appends ? old.Value + value : value, version);
        shard.Add(new Expected(appends ? WatchEventKind.Append : WatchEventKind.Put, key, value, version));
    }

    /// <summary>Prepares a transaction that writes a key, and whose primary never decides.</summary>
    public void Lock(string key)
    {
        byte[] bytes = Encoding.UTF8.GetBytes(key);
        byte[] body = TransactionCodec.Encode([], [new TransactionStep(OperationKind.Put, bytes, bytes)], []);
        TransactionId id = new(5000, new ClientId(1), ++_sequence);
        var builder = new WriteBatchBuilder(KeyValueLimits.Default);
        builder.Begin(new ClientId(1));
        Assert.True(builder.TryAdd(new WriteOperation
        {
            Kind = OperationKind.CommitStep, Sequence = _sequence, Floor = _sequence - 1, Key = bytes, Number = (long)CommitPhase.Prepare,
            Value = CommitStep.Encode(id, new ShardId((ShardOf(key) + 1) % Shards.ShardCount), body),
        }));
        _log.Add(builder.ToArray());
    }

    /// <summary>Replaces the cluster with an empty one at the same addresses.</summary>
    public void Replace()
    {
        History++;
        _log.Clear();
        _data.Clear();
        foreach (List<Expected> shard in Truth) shard.Clear();
        foreach (Node node in Nodes) node.Restart(hasSnapshot: false);
    }

    public void Elect(int leader)
    {
        Leader = leader;
        Nodes[leader].Apply(int.MaxValue);
        foreach (Node node in Nodes) node.Follow();
    }

    /// <summary>Ends all faults, and lets everything be applied.</summary>
    public void Heal()
    {
        IsFaulty = false;
        foreach (Node node in Nodes) (node.IsUp, node.IsCut) = (true, false);
        Elect(Leader);
        foreach (Node node in Nodes) node.Apply(int.MaxValue);
    }

    /// <summary>A poll travels to its node, and the answer back. Any of both may be lost.</summary>
    public void Send(WatchPoll poll, Action<WatchReply?> answer, Action<string> refuse)
    {
        Node node = Nodes.Single(node => node.Name == poll.Node);
        if (IsFaulty && Random.Next(12) == 0) return;
        Time.After(Delay(), () =>
        {
            if (!node.IsUp) Time.After(Delay(), () => answer(null));
            else if (Refusal is { } refusal) Time.After(Delay(), () => refuse(refusal));
            else node.Ask(poll, bytes =>
            {
                WatchReply reply = new(bytes, null) { History = History, ClusterVersion = ClusterVersion };
                if (!IsFaulty || Random.Next(12) > 0) Time.After(Delay(), () => answer(reply));
            });
        });
    }

    private int Delay() => IsFaulty && Random.Next(15) == 0 ? Random.Next(800) : Random.Next(1, 4);

    internal sealed class Node
    {
        private readonly WatchWorld _world;
        private readonly Dictionary<long, WaitingRequest> _channels = [];
        private KeyValueStateMachine _machine = null!;
        private WatchDesk _desk = null!;
        private int _applied;
        private int _life;

        public Node(WatchWorld world, string name)
        {
            (_world, Name) = (world, name);
            Start(null, 0);
        }

        public string Name { get; }

        public bool IsUp { get; set; } = true;

        /// <summary>Whether the node hears nothing of the other nodes.</summary>
        public bool IsCut { get; set; }

        private bool Leads => _world.Nodes?[_world.Leader] == this;

        /// <summary>Begins again from a snapshot, without its window.</summary>
        public void Restart(bool hasSnapshot)
        {
            using var stream = new MemoryStream();
            if (hasSnapshot)
                using (ISnapshotView view = _machine.Capture()) view.WriteTo(stream, CancellationToken.None);
            Start(hasSnapshot ? stream.ToArray() : null, hasSnapshot ? _applied : 0);
            if (Leads) Apply(int.MaxValue);
            Follow();
        }

        public void Follow()
        {
            if (!IsUp) return;
            _desk.SetLeader(Group, Leads, IsCut ? null : _world.Nodes[_world.Leader].Name);
            EndDue();
        }

        public void Apply(int most)
        {
            if (!IsUp || (IsCut && !Leads)) return;
            for (; most > 0 && _applied < _world._log.Count; most--)
            {
                byte[] payload = _world._log[_applied++];
                _machine.Apply(new LogEntry(new LogIndex(_applied), new Term(1), EntryKind.Command, new LogTime(1000), payload), wantResult: false);
                EndDue();
            }
        }

        public void Ask(WatchPoll poll, Action<byte[]> answer)
        {
            Assert.False(ChangesRequest.Read(poll.Request, Shards.ShardCount, out ChangesRequest? request).IsError);
            List<ShardHeads> heads = [];
            if (request!.Positions.Any(position => position.Kind != PositionKind.After && (Leads || position.AnyReplica) && !IsCut))
            {
                Apply(int.MaxValue);
                heads.Add(new HeadReader(request, withState: true).TryRead(_machine, isLast: true)!);
            }

            if (_desk.Answer(request, heads) is { } known)
            {
                answer(known);
                return;
            }

            if (_channels.Remove(poll.Channel, out WaitingRequest? earlier)) End(earlier);
            WaitingRequest wait = _desk.Wait(request);
            if (wait.Tag is List<Action<byte[]>> others) others.Add(answer);
            else wait.Tag = new List<Action<byte[]>> { answer };
            _channels[poll.Channel] = wait;
            int life = _life;
            _world.Time.After(poll.WaitMs, () =>
            {
                if (life == _life) End(wait);
            });
        }

        private void Start(byte[]? snapshot, int applied)
        {
            _life++;
            _channels.Clear();
            _desk = new WatchDesk(Shards.ShardCount, _world._windowBytes);
            _machine = new KeyValueStateMachine(Shards, KeyValueLimits.Default) { Changed = _desk.Take };
            if (snapshot is not null) _machine.Install(_machine.Load(new MemoryStream(snapshot), CancellationToken.None));
            _applied = applied;
        }

        private void EndDue()
        {
            foreach (WaitingRequest wait in _desk.Due.ToArray()) End(wait);
            _desk.Due.Clear();
        }

        private void End(WaitingRequest wait)
        {
            if (wait.Tag is not List<Action<byte[]>> callers) return;
            wait.Tag = null;
            byte[] answer = _desk.End(wait);
            foreach (Action<byte[]> caller in callers) caller(answer);
        }
    }
}
