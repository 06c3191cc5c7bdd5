namespace Quorleans.KeyValue.Store;

internal sealed partial class SessionTable
{
    /// <summary>Starts after a client, in client order. Without a client, it starts at the beginning.</summary>
    /// <returns>A cursor that is valid until the next change of this table; <see cref="Cursor.IsEnd"/> if no client follows.</returns>
    public Cursor SeekAfter(ClientId client) => new(this, client);

    /// <summary>A position in the table, which moves in client order.</summary>
    public struct Cursor
    {
        private readonly SessionTable _table;
        private int _index;
        private int _at;

        internal Cursor(SessionTable table, ClientId after)
        {
            _table = table;
            if (table._leafCount == 0) return;
            _index = table.LeafOf(after);
            _at = Leaf.LowerBound(after, out bool exact);
            if (exact) _at++;
            if (_at == Leaf.Count) NextLeaf();
        }

        /// <summary>Whether no client is left.</summary>
        public readonly bool IsEnd => _index == _table._leafCount;

        /// <summary>The client at this position.</summary>
        public readonly ClientId Client => new(Leaf.Clients[_at]);

        /// <summary>Its session.</summary>
        public readonly ref readonly Session Session => ref Leaf.Sessions[_at];

        private readonly Leaf Leaf => _table._leaves[_index];

        /// <summary>Moves to the next client.</summary>
        public void MoveNext()
        {
            if (++_at == Leaf.Count) NextLeaf();
        }

        private void NextLeaf() => (_index, _at) = (_index + 1, 0);
    }
}
