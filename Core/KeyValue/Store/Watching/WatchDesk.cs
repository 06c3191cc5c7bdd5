using System.ComponentModel;

namespace Quorleans.KeyValue.Store;

/// <summary>
/// Answers requests for changes on one node, from a window of recent changes of all its replicas. A deterministic state machine without clock, thread or I/O.
/// Its owner passes in the changes that replicas have applied, asks for answers, and lets requests without an answer wait. Not thread-safe.
/// <code>
/// replica ─ changes ─▶ Take ─▶ window ─▶ Answer ─▶ client
///                        └────▶ Due: requests that wait for one of these changes
/// </code>
/// </summary>
/// <remarks>
/// A shard keeps its revisions when it moves, so a position is valid in every group. The old owner's changes end at the freeze. The new owner's
/// changes begin at the start of the copy, because it applies all later operations itself. A watcher that is slightly behind therefore needs no
/// changes from the old owner.
/// </remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class WatchDesk
{
    private const int MaxKnownAnswers = 16;
    private readonly ChangeWindow _window;
    private readonly Dictionary<GroupRef, Contact> _contacts = [];
    private readonly GroupRef[] _owners;
    private readonly List<WaitingRequest>?[] _waiting;
    private readonly Dictionary<ReadOnlyMemory<byte>, WaitingRequest> _byContent = new(KeyComparer.Instance);
    private readonly Dictionary<ReadOnlyMemory<byte>, byte[]> _answers = new(KeyComparer.Instance);
    private readonly ChangesAnswerBuilder _builder = new();
    private long _turn;
    private bool _isLasting;

    /// <summary>Creates a desk.</summary>
    /// <param name="shardCount">The cluster's number of shards.</param>
    /// <param name="maxBytes">The maximum size of the window.</param>
    public WatchDesk(int shardCount, long maxBytes)
    {
        _window = new ChangeWindow(shardCount, maxBytes);
        _owners = new GroupRef[shardCount];
        _waiting = new List<WaitingRequest>?[shardCount];
    }

    /// <summary>Returns a node that may know the owner of a shard that is not served here; null if none is known.</summary>
    public Func<ShardId, string?>? FindNode { get; init; }

    /// <summary>Requests whose wait has ended. The owner answers them with <see cref="End"/> and clears the list.</summary>
    public List<WaitingRequest> Due { get; } = [];

    /// <summary>The number of waiting requests.</summary>
    public int Waiting => _byContent.Count;

    /// <summary>The size of the window in bytes.</summary>
    public long Bytes => _window.Bytes;

    /// <summary>The group that serves a shard on this node, as far as its replica has applied the log; none if there is no such replica.</summary>
    /// <param name="shard">The shard.</param>
    public GroupRef OwnerOf(ShardId shard) => _owners[shard.Value];

    /// <inheritdoc cref="ChangeWindow.Limit"/>
    internal void LimitWindow(long bytes) => _window.Limit(bytes);

    /// <summary>Adds the changes of a replica. The entries of a replica must come in order.</summary>
    /// <param name="changes">The changes of one entry.</param>
    public void Take(StoreChanges changes)
    {
        ArgumentNullException.ThrowIfNull(changes);
        _answers.Clear();
        long entry = _window.Take(changes);
        ChangeTrail?[] trails = _window.TrailsOf(changes.Group);
        ReadOnlySpan<StoreChanges.Record> records = changes.Records;
        for (int i = 0; i < records.Length; i++)
        {
            ref readonly StoreChanges.Record record = ref records[i];
            ChangeTrail trail = trails[record.Shard] ??= new ChangeTrail();
            if (record.Kind >= StoreChanges.Served)
            {
                Follow(changes.Group, record, trail);
                continue;
            }

            ChangeWindow.Add(trail, record.Revision, entry, i);
            if (!trail.IsServed) trail.WasServed = false;
            else if (record.Kind == ChangeKind.None) continue;
            else if (_owners[record.Shard] == changes.Group && _waiting[record.Shard] is { Count: > 0 } waiting) Wake(waiting, record.Shard, record.Revision, changes.KeyOf(record));
        }
    }

    /// <summary>
    /// Sets the leader of a group that has a replica on this node. If it has changed, waiting requests for the group's shards are answered.
    /// </summary>
    /// <param name="group">The group.</param>
    /// <param name="leads">Whether the replica on this node is the leader.</param>
    /// <param name="leader">The leader's node; null if the replica does not know it, or no longer exists.</param>
    public void SetLeader(GroupRef group, bool leads, string? leader)
    {
        Contact contact = new(leads, leader);
        if (leader is null) _window.ForgetIfEmpty(group);
        if (_contacts.TryGetValue(group, out Contact known) && known == contact) return;
        _contacts[group] = contact;
        _answers.Clear();
        for (int shard = 0; shard < _owners.Length; shard++)
            if (_owners[shard] == group) WakeAll(shard, _window.TrailOf(group, shard).Last);
    }

    /// <summary>Answers a request.</summary>
    /// <param name="request">The request.</param>
    /// <param name="heads">For positions other than <see cref="PositionKind.After"/>: the revisions of the replicas that serve the shards, from
    /// linearizable reads.</param>
    /// <param name="isFinal">Whether to return an answer even if there is nothing new.</param>
    /// <returns>The encoded answer; null if there is nothing new.</returns>
    public byte[]? Answer(ChangesRequest request, IReadOnlyList<ShardHeads> heads, bool isFinal = false)
    {
        ArgumentNullException.ThrowIfNull(request);
        ArgumentNullException.ThrowIfNull(heads);
        bool isPlain = heads.Count == 0 && !isFinal && !request.Encoded.IsEmpty;
        if (isPlain && _answers.TryGetValue(request.Encoded, out byte[]? known)) return known;
        _builder.Begin();
        _isLasting = true;
        bool tells = false;
        // If the answer cannot contain all shards, begin with another shard each time.
        int count = request.Positions.Count, start = count == 0 ? 0 : (int)(_turn++ % count);
        int examined = 0;
        for (; examined < count && _builder.Length <= request.MaxBytes; examined++) tells |= AddPart(request, request.Positions[(start + examined) % count], heads, isFinal);
        if (!tells && !isFinal && examined == count) return null;
        byte[] answer = _builder.ToArray();
        if (!isPlain || !_isLasting) return answer;
        if (_answers.Count == MaxKnownAnswers) _answers.Clear();
        _answers.Add(request.Encoded, answer);
        return answer;
    }

    /// <summary>Adds a waiting request, for which <see cref="Answer"/> had nothing new.</summary>
    /// <param name="request">The request. All its positions are <see cref="PositionKind.After"/>.</param>
    /// <returns>The wait, which identical requests share.</returns>
    public WaitingRequest Wait(ChangesRequest request)
    {
        ArgumentNullException.ThrowIfNull(request);
        if (_byContent.TryGetValue(request.Encoded, out WaitingRequest? wait)) return wait;
        wait = new WaitingRequest(request, [.. request.Positions]);
        Advance(wait, -1, 0);
        _byContent.Add(request.Encoded, wait);
        foreach (ShardPosition position in wait.Positions)
        {
            List<WaitingRequest> list = _waiting[position.Shard.Value] ??= [];
            // Requests for shards without changes are only removed here.
            if (list.Count >= 16 && list.Count == list.Capacity) list.RemoveAll(static other => other.IsOver);
            list.Add(wait);
        }

        return wait;
    }

    /// <summary>Ends a wait, because it is due or has lasted long enough.</summary>
    /// <param name="wait">The wait.</param>
    /// <returns>The encoded answer.</returns>
    public byte[] End(WaitingRequest wait)
    {
        ArgumentNullException.ThrowIfNull(wait);
        if (!wait.IsOver)
        {
            Advance(wait, -1, 0);
            Leave(wait);
        }

        return Answer(wait.Request.Continue(wait.Positions), [], isFinal: true)!;
    }

    private void Follow(GroupRef group, in StoreChanges.Record record, ChangeTrail trail)
    {
        // Requests have seen the changes of the previous owner. The new owner's trail may already contain more.
        GroupRef owner = _owners[record.Shard];
        long seen = owner.IsNone ? 0 : _window.TrailOf(owner, record.Shard).Last;
        trail.IsServed = record.Kind == StoreChanges.Served;
        if (trail.IsServed)
        {
            trail.WasServed = true;
            trail.Stand(record.Revision);
            _owners[record.Shard] = group;
        }
        else if (owner != group)
        {
            return;
        }
        else
        {
            _owners[record.Shard] = GroupRef.None;
            foreach (GroupRef other in _window.Groups)
                if (_window.TrailOf(other, record.Shard).IsServed) _owners[record.Shard] = other;
        }

        WakeAll(record.Shard, seen);
    }

    private void Wake(List<WaitingRequest> waiting, int shard, long revision, ReadOnlySpan<byte> key)
    {
        for (int i = waiting.Count - 1; i >= 0; i--)
        {
            WaitingRequest wait = waiting[i];
            if (!wait.IsOver)
            {
                if (!wait.Request.Ranges.Contains(key)) continue;
                Advance(wait, shard, revision - 1);
                Leave(wait);
                Due.Add(wait);
            }

            waiting.RemoveAt(i);
        }
    }

    private void WakeAll(int shard, long seen)
    {
        if (_waiting[shard] is not { } waiting) return;
        foreach (WaitingRequest wait in waiting)
        {
            if (wait.IsOver) continue;
            Advance(wait, shard, seen);
            Leave(wait);
            Due.Add(wait);
        }

        waiting.Clear();
    }

    private void Leave(WaitingRequest wait)
    {
        wait.IsOver = true;
        _byContent.Remove(wait.Request.Encoded);
    }

    /// <summary>Advances the positions of a waiting request. It has seen all changes since it began, and none of them matched.</summary>
    /// <param name="wait">The wait.</param>
    /// <param name="shard">A shard that may have a matching change; -1 if there is none.</param>
    /// <param name="revision">The revision before that change.</param>
    private void Advance(WaitingRequest wait, int shard, long revision)
    {
        ShardPosition[] positions = wait.Positions;
        for (int i = 0; i < positions.Length; i++)
        {
            int other = positions[i].Shard.Value;
            long to = other == shard ? revision : _owners[other].IsNone ? 0 : _window.TrailOf(_owners[other], other).Last;
            if (to > positions[i].Revision) positions[i] = positions[i] with { Revision = to };
        }
    }

    private bool AddPart(ChangesRequest request, in ShardPosition position, IReadOnlyList<ShardHeads> heads, bool isFinal)
    {
        int shard = position.Shard.Value;
        GroupRef owner = _owners[shard];
        Contact contact = _contacts.GetValueOrDefault(owner);
        string? node = contact.Leads ? null : contact.Leader;
        if (node is null && !contact.Leads) (node, _isLasting) = (FindNode?.Invoke(position.Shard), false);
        bool isPlain = position.Kind == PositionKind.After;
        ShardHeads? head = isPlain ? null : ShardHeads.Find(heads, position.Shard);
        bool isServed = isPlain ? !owner.IsNone && (contact.Leads || (position.AnyReplica && contact.Leader is not null)) : head is not null;
        _builder.BeginPart(position.Shard);
        // Deliver the remaining changes of a shard that has moved away, because the new owner may not have them.
        bool hasRest = isPlain && (owner.IsNone || position.AnyReplica) && _window.FindNext(shard, position.Revision) is not null;
        if (!isServed && !hasRest)
        {
            if (!isPlain && IsLocked(heads, position.Shard)) _builder.EndLockedPart(position.Revision, node);
            else _builder.EndPart(ChangesStatus.Elsewhere, position.Revision, node: node);
            return true;
        }

        long at = head?.Of(position.Shard) ?? -1;
        if (position.Kind == PositionKind.Now)
        {
            _builder.EndPart(ChangesStatus.Ok, at, at, node);
            return true;
        }

        if (position.Kind == PositionKind.State) return AddState(request, position, head!, node);
        if (at >= 0 && position.Revision > at)
        {
            _builder.EndPart(ChangesStatus.Ahead, position.Revision, at);
            return true;
        }

        long to = position.Revision;
        bool any = AddChanges(request, shard, ref to, long.MaxValue, null);
        // There is a gap if the owner has later changes, but this node does not have the next one.
        bool hasGap = !any && !owner.IsNone && to < _window.TrailOf(owner, shard).Last;
        bool isBehind = hasGap && to == position.Revision;
        if (to == position.Revision && at < 0 && !isBehind && !isFinal)
        {
            _builder.DropPart();
            return false;
        }

        // Without changes for the client, this only advances its position, and does not end its wait.
        _builder.EndPart(isBehind ? ChangesStatus.Behind : ChangesStatus.Ok, to, at, node);
        return any || hasGap || !isServed || !isPlain;
    }

    /// <summary>Adds the changes after a revision, even if several replicas have only a part of them each.</summary>
    private bool AddChanges(ChangesRequest request, int shard, ref long revision, long last, ReadOnlyMemory<byte>? lastKey)
    {
        bool any = false;
        while (revision < last && _window.FindNext(shard, revision) is { } trail)
        {
            for (long end = Math.Min(last, trail.Last); revision < end;)
            {
                if (any && _builder.Length > request.MaxBytes) return true;
                revision++;
                StoreChanges entry = _window.Read(trail, revision, out StoreChanges.Record record);
                if (record.Kind == ChangeKind.None) continue;
                ReadOnlySpan<byte> key = entry.KeyOf(record);
                if (!request.Ranges.Contains(key) || (lastKey is { } bound && key.SequenceCompareTo(bound.Span) > 0)) continue;
                _builder.Add(record.Kind, revision, key, entry.ValueOf(record), request.WantsLifetimes ? record.LifetimeMs : 0);
                any = true;
            }
        }

        return any;
    }

    /// <summary>
    /// Adds the next keys of the state. Before them come the changes of keys that the client has already received, up to the current revision. After
    /// each answer the client therefore has the keys up to a certain key from one consistent snapshot. This needs no snapshot, however long the client
    /// reads.
    /// </summary>
    private bool AddState(ChangesRequest request, in ShardPosition position, ShardHeads heads, string? node)
    {
        StatePage? page = null;
        if (heads.Pages is { } pages && !pages.TryGetValue(position.Shard, out page))
        {
            // Other shards fill this answer, and the client asks again.
            _builder.DropPart();
            return true;
        }

        long at = heads.Of(position.Shard), to = at;
        if (!position.LastKey.IsEmpty)
        {
            to = position.Revision;
            AddChanges(request, position.Shard.Value, ref to, at, position.LastKey);
            if (to < at)
            {
                _builder.EndPart(to == position.Revision ? ChangesStatus.Behind : ChangesStatus.Ok, to, at, node, hasMore: true);
                return true;
            }
        }

        page ??= StatePage.Read(request, position, heads, request.MaxBytes - _builder.Length);
        int added = 0;
        for (; added < page.Items.Count && (added == 0 || _builder.Length <= request.MaxBytes); added++)
        {
            (Slice key, byte[] value, long version) = page.Items[added];
            _builder.Add(ChangeKind.State, version, key.Span, value);
        }

        _builder.EndPart(ChangesStatus.Ok, to, at, node, hasMore: page.HasMore || added < page.Items.Count);
        return true;
    }

    private static bool IsLocked(IReadOnlyList<ShardHeads> heads, ShardId shard)
    {
        for (int i = 0; i < heads.Count; i++)
            if (heads[i].IsLocked(shard)) return true;
        return false;
    }

    private readonly record struct Contact(bool Leads, string? Leader);
}
