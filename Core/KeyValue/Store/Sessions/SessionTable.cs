using System.Runtime.CompilerServices;

namespace Quorleans.KeyValue.Store;

/// <summary>
/// The sessions of a shard, by client: sorted leaves of up to 64 sessions, and a directory of the leaves. The table changes its own leaves in place.
/// <see cref="Clone"/> takes constant time: both tables share all leaves, and each copies the ones that it changes.
/// </summary>
/// <remarks>
/// Another thread may read a clone while this table changes, because shared leaves are never written. One table is not thread-safe.
/// Clients and sessions are values in arrays. So a session costs no object, and the garbage collector finds no references in a changed leaf.
/// The directory is flat. With the maximum number of sessions, one insert of a leaf in 32 moves up to 150 KiB of it.
/// </remarks>
internal sealed partial class SessionTable
{
    /// <summary>The leaves in client order. No leaf is empty.</summary>
    private Leaf[] _leaves = [];

    /// <summary>A lower bound for the clients of each leaf, which all earlier leaves are below. The first bound is not used.</summary>
    private UInt128[] _bounds = [];
    private int _leafCount;
    private bool _sharesDirectory;

    /// <summary>
    /// The leaf and position of the last change. All operations of a batch are from one client, so the next operation probably needs the same
    /// session.
    /// </summary>
    private Leaf? _recent;
    private int _recentAt;

    /// <summary>The number of sessions.</summary>
    public int Count { get; private set; }

    /// <summary>The owner of everything that this table may change; see <see cref="Session.Add"/>.</summary>
    public object Owner { get; private set; } = new();

    /// <summary>Creates a table with the same content, in constant time. Later changes of one table do not affect the other.</summary>
    public SessionTable Clone()
    {
        // The leaves keep the old owner, which neither table has any more.
        Owner = new object();
        _recent = null;
        _sharesDirectory = true;
        return new SessionTable { Count = Count, _leaves = _leaves, _bounds = _bounds, _leafCount = _leafCount, _sharesDirectory = true };
    }

    /// <summary>Finds a client's session.</summary>
    /// <returns>Its session, or a null reference (<see cref="Unsafe.IsNullRef{T}"/>). Valid until the next change.</returns>
    public ref readonly Session Find(ClientId client)
    {
        if (_leafCount == 0) return ref Unsafe.NullRef<Session>();
        Leaf leaf = _leaves[LeafOf(client)];
        int at = leaf.LowerBound(client, out bool exact);
        if (!exact) return ref Unsafe.NullRef<Session>();
        return ref leaf.Sessions[at];
    }

    /// <summary>Finds a client's session to change it in place.</summary>
    /// <returns>Like <see cref="Find"/>, but this table owns the session.</returns>
    public ref Session FindForUpdate(ClientId client)
    {
        if (_recent is { } recent && _recentAt < recent.Count && recent.Clients[_recentAt] == client.Value)
        {
            // A removal may have moved another client's session to this position, whose results are still shared.
            ref Session same = ref recent.Sessions[_recentAt];
            same.Own(Owner);
            return ref same;
        }

        if (_leafCount == 0) return ref Unsafe.NullRef<Session>();
        int index = LeafOf(client);
        int at = _leaves[index].LowerBound(client, out bool exact);
        if (!exact) return ref Unsafe.NullRef<Session>();
        return ref Owned(index, at);
    }

    /// <summary>Finds a client's session, or adds an empty one.</summary>
    /// <param name="client">The client.</param>
    /// <param name="exists">Whether the session existed.</param>
    /// <returns>The session, which this table owns. Valid until the next change.</returns>
    public ref Session GetOrAdd(ClientId client, out bool exists)
    {
        if (_leafCount == 0) InsertLeaf(0, UInt128.Zero, new Leaf(Owner, Leaf.FirstCapacity));
        int index = LeafOf(client);
        int at = _leaves[index].LowerBound(client, out exists);
        if (exists) return ref Owned(index, at);
        Leaf leaf = Own(index);
        if (leaf.Count == Leaf.Capacity)
        {
            // If clients arrive in order, as from a snapshot, fill the leaf instead of leaving it half empty.
            Leaf right = leaf.SplitAt(at == Leaf.Capacity ? Leaf.Fill : Leaf.Capacity / 2);
            InsertLeaf(index + 1, right.Clients[0], right);
            if (client.Value >= right.Clients[0]) (index, leaf) = (index + 1, right);
            at = leaf.LowerBound(client, out _);
        }

        leaf.InsertAt(at, client);
        Count++;
        return ref Owned(index, at);
    }

    /// <summary>Removes a client's session.</summary>
    /// <returns>Whether it existed.</returns>
    public bool Remove(ClientId client)
    {
        if (_leafCount == 0) return false;
        int index = LeafOf(client);
        int at = _leaves[index].LowerBound(client, out bool exact);
        if (!exact) return false;
        Leaf leaf = Own(index);
        leaf.RemoveAt(at);
        Count--;
        if (leaf.Count == 0) RemoveLeaf(index);
        else if (leaf.Count < Leaf.MergeBelow) MergeAround(index);
        return true;
    }

    private void MergeAround(int index)
    {
        int left = index == 0 ? 0 : index - 1;
        if (left + 1 == _leafCount || _leaves[left].Count + _leaves[left + 1].Count > Leaf.MergeLimit) return;
        Own(left).Append(_leaves[left + 1]);
        RemoveLeaf(left + 1);
    }

    /// <summary>The leaf that contains a client, or would contain it.</summary>
    private int LeafOf(ClientId client)
    {
        int low = 1, high = _leafCount;
        while (low < high)
        {
            int middle = (low + high) >>> 1;
            if (_bounds[middle] <= client.Value) low = middle + 1;
            else high = middle;
        }

        return low - 1;
    }

    private ref Session Owned(int index, int at)
    {
        Leaf leaf = Own(index);
        (_recent, _recentAt) = (leaf, at);
        ref Session session = ref leaf.Sessions[at];
        session.Own(Owner);
        return ref session;
    }

    private Leaf Own(int index)
    {
        Leaf leaf = _leaves[index];
        if (ReferenceEquals(leaf.Owner, Owner)) return leaf;
        OwnDirectory(_leafCount);
        return _leaves[index] = leaf.CopyFor(Owner);
    }

    private void OwnDirectory(int room)
    {
        if (!_sharesDirectory && room <= _leaves.Length) return;
        int capacity = room <= _leaves.Length ? _leaves.Length : Math.Max(room, _leaves.Length * 2);
        var (leaves, bounds) = (new Leaf[capacity], new UInt128[capacity]);
        Array.Copy(_leaves, leaves, _leafCount);
        Array.Copy(_bounds, bounds, _leafCount);
        (_leaves, _bounds, _sharesDirectory) = (leaves, bounds, false);
    }

    private void InsertLeaf(int index, UInt128 bound, Leaf leaf)
    {
        OwnDirectory(_leafCount + 1);
        Array.Copy(_leaves, index, _leaves, index + 1, _leafCount - index);
        Array.Copy(_bounds, index, _bounds, index + 1, _leafCount - index);
        (_leaves[index], _bounds[index]) = (leaf, bound);
        _leafCount++;
    }

    private void RemoveLeaf(int index)
    {
        OwnDirectory(_leafCount);
        _recent = null;
        _leafCount--;
        Array.Copy(_leaves, index + 1, _leaves, index, _leafCount - index);
        Array.Copy(_bounds, index + 1, _bounds, index, _leafCount - index);
        _leaves[_leafCount] = null!;
    }
}
