namespace Quorleans.KeyValue.Store;

internal sealed partial class CowTree<TValue>
{
    /// <summary>Starts at the first key that is at or above <paramref name="key"/>, or only above it.</summary>
    /// <param name="key">The bound; empty to start at the first key.</param>
    /// <param name="inclusive">Whether the bound itself is included.</param>
    /// <returns>A cursor that is valid until the next change of this tree. <see cref="Cursor.IsEnd"/> is true if there is no such key.</returns>
    public Cursor Seek(ReadOnlySpan<byte> key, bool inclusive) => new(this, key, inclusive);

    /// <summary>A position in the tree, which moves in key order.</summary>
    public partial struct Cursor
    {
        private readonly CowTree<TValue> _tree;
        private Node? _leaf;
        private int _index;

        internal Cursor(CowTree<TValue> tree, ReadOnlySpan<byte> key, bool inclusive)
        {
            _tree = tree;
            SeekTo(key, inclusive);
        }

        /// <summary>Whether no key is left.</summary>
        public readonly bool IsEnd => _leaf is null;

        /// <summary>The key at this position; never written to.</summary>
        public readonly Slice Key => _leaf!.Keys[_index];

        /// <summary>The value at this position.</summary>
        public readonly ref readonly TValue Value => ref _leaf!.Values![_index];

        /// <summary>Moves to the next key.</summary>
        public void MoveNext()
        {
            // Nodes have no links to their neighbours, because a copy could not keep them. At the end of a leaf, search again from the root.
            if (_index + 1 < _leaf!.Count) _index++;
            else SeekTo(Key.Span, inclusive: false);
        }

        private void SeekTo(ReadOnlySpan<byte> key, bool inclusive)
        {
            Node? node = _tree._root;
            Node? next = null;
            _leaf = null;
            if (node is null) return;
            while (node.Children is { } children)
            {
                int index = node.ChildIndex(key);
                if (index + 1 < node.Count) next = children[index + 1];
                node = children[index];
            }

            _index = node.LowerBound(key, out bool exact);
            if (exact && !inclusive) _index++;
            if (_index < node.Count)
            {
                _leaf = node;
                return;
            }

            while (next?.Children is { } down) next = down[0];
            _leaf = next;
            _index = 0;
        }
    }
}
