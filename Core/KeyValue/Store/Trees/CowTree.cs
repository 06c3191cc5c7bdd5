using System.Runtime.CompilerServices;

namespace Quorleans.KeyValue.Store;

/// <summary>
/// A copy-on-write B-tree from byte strings, in byte order, to values. The tree changes its own nodes in place. <see cref="Clone"/> takes
/// constant time: both trees share all nodes, and each copies the ones that it changes, from the root down.
/// </summary>
/// <remarks>
/// Another thread may read a clone while this tree changes, because shared nodes are never written. One tree is not thread-safe.
/// A node stores an 8-byte number for each key: the key's bytes after the prefix that all keys of the node share. A search compares these adjacent numbers. For
/// most keys it reads only two key arrays in a leaf, even if all keys have a long common prefix (<c>user:00000017</c>).
/// </remarks>
/// <typeparam name="TValue">The values. Clones share instances of a class, so the owner must copy them before a change.</typeparam>
internal sealed partial class CowTree<TValue>
{
    /// <summary>The header of an array and its average padding, in bytes.</summary>
    public const int ArrayBytes = 28;

    private object _owner = new();
    private long _keyBytes;
    private readonly Action<Slice[], TValue[], int>? _tidy;
    private Node? _root;

    /// <summary>Creates an empty tree.</summary>
    /// <param name="tidy">Called with a leaf's keys and values when the leaf was copied for a change. It may rearrange their memory.</param>
    public CowTree(Action<Slice[], TValue[], int>? tidy = null) => _tidy = tidy;

    /// <summary>The number of keys.</summary>
    public int Count { get; private set; }

    /// <summary>The bytes of all keys.</summary>
    public long KeyBytes => _keyBytes;

    /// <summary>The memory of a key without its bytes: its array's header, and its slot in a leaf that is two thirds full.</summary>
    public static int SlotBytes => ArrayBytes + ((sizeof(ulong) + Unsafe.SizeOf<Slice>() + Unsafe.SizeOf<TValue>()) * 3 / 2);

    /// <summary>An estimate of the tree's memory in bytes, without the objects that its values refer to.</summary>
    public long MemoryBytes => _keyBytes + ((long)Count * SlotBytes);

    /// <summary>Creates a tree with the same content, in constant time. Later changes of one tree do not affect the other.</summary>
    public CowTree<TValue> Clone()
    {
        // The nodes keep the old owner, which neither tree has any more.
        _owner = new object();
        return new CowTree<TValue>(_tidy) { _root = _root, Count = Count, _keyBytes = _keyBytes };
    }

    /// <summary>Finds a key.</summary>
    /// <param name="key">The key.</param>
    /// <returns>The value, or a null reference (<see cref="Unsafe.IsNullRef{T}"/>) if there is none. Valid until the next change.</returns>
    public ref readonly TValue Find(ReadOnlySpan<byte> key)
    {
        Node? node = _root;
        if (node is null) return ref Unsafe.NullRef<TValue>();
        while (node.Children is { } children) node = children[node.ChildIndex(key)];
        int position = node.LowerBound(key, out bool exact);
        if (!exact) return ref Unsafe.NullRef<TValue>();
        return ref node.Values![position];
    }

    /// <summary>Finds a key to change its value in place.</summary>
    /// <param name="key">The key.</param>
    /// <returns>Like <see cref="Find"/>, but this tree owns the value's node.</returns>
    public ref TValue FindForUpdate(ReadOnlySpan<byte> key)
    {
        if (_root is null) return ref Unsafe.NullRef<TValue>();
        Node node = _root = Own(_root);
        while (node.Children is { } children)
        {
            int index = node.ChildIndex(key);
            node = children[index] = Own(children[index]);
        }

        int position = node.LowerBound(key, out bool exact);
        if (!exact) return ref Unsafe.NullRef<TValue>();
        return ref node.Values![position];
    }

    private Node Own(Node node)
    {
        if (ReferenceEquals(node.Owner, _owner)) return node;
        Node copy = node.CopyFor(_owner);
        if (copy.IsLeaf) _tidy?.Invoke(copy.Keys, copy.Values!, copy.Count);
        return copy;
    }
}
