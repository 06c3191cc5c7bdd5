namespace Quorleans.KeyValue.Store;

internal sealed partial class CowTree<TValue>
{
    /// <summary>Starts at the last key below a bound, to read backwards with <see cref="Cursor.MovePrevious"/>.</summary>
    /// <param name="bound">The bound; empty to start at the last key.</param>
    /// <returns>A cursor that is valid until the next change of this tree. <see cref="Cursor.IsEnd"/> is true if there is no such key.</returns>
    public Cursor SeekBelow(ReadOnlySpan<byte> bound) => Cursor.Below(this, bound);

    public partial struct Cursor
    {
        private Cursor(CowTree<TValue> tree) => _tree = tree;

        /// <summary>Moves to the previous key.</summary>
        public void MovePrevious()
        {
            if (_index > 0) _index--;
            else SeekBelow(Key.Span);
        }

        internal static Cursor Below(CowTree<TValue> tree, ReadOnlySpan<byte> bound)
        {
            Cursor cursor = new(tree);
            cursor.SeekBelow(bound);
            return cursor;
        }

        private void SeekBelow(ReadOnlySpan<byte> bound)
        {
            Node? node = _tree._root, previous = null;
            _leaf = null;
            if (node is null) return;
            while (node.Children is { } children)
            {
                int index = bound.IsEmpty ? node.Count - 1 : node.ChildIndex(bound);
                if (index > 0) previous = children[index - 1];
                node = children[index];
            }

            _index = (bound.IsEmpty ? node.Count : node.LowerBound(bound, out _)) - 1;
            if (_index < 0)
            {
                while (previous?.Children is { } down) previous = down[previous.Count - 1];
                node = previous;
                _index = (node?.Count ?? 0) - 1;
            }

            _leaf = node;
        }
    }
}
