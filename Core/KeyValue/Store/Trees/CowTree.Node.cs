using System.Buffers.Binary;

namespace Quorleans.KeyValue.Store;

internal sealed partial class CowTree<TValue>
{
    /// <summary>
    /// A leaf (with values) or an inner node (with children). In an inner node, key i is a lower bound for the keys of child i. Key 0 is an
    /// exception: it is only below key 1, and child 0 contains everything below key 1.
    /// </summary>
    private sealed class Node
    {
        /// <summary>The maximum number of keys in a leaf, and of children in an inner node: the bits of <see cref="Marks"/>.</summary>
        public const int Capacity = 64;

        /// <summary>The fill level of nodes when keys arrive in order. Some space remains, so that the first inserts do not split every node.</summary>
        public const int Fill = Capacity * 7 / 8;

        /// <summary>Below this number of keys, a node is merged with a neighbour if the result is within <see cref="MergeLimit"/>.</summary>
        public const int MergeBelow = Capacity / 4;

        /// <summary>The maximum size of a merged node, so that the next insert does not split it again.</summary>
        public const int MergeLimit = Capacity * 3 / 4;

        private const int FirstCapacity = 4;

        /// <summary>The length of a prefix that all keys share; not always the longest one.</summary>
        private int _skip;

        /// <summary>The prefix, if it fits. Reading it from the first key costs two cache misses.</summary>
        private ShortPrefix _prefix;
        private ulong[] _words;

        private Node(object owner, int capacity, bool leaf)
        {
            Owner = owner;
            _words = new ulong[capacity];
            Keys = new Slice[capacity];
            if (leaf) Values = new TValue[capacity];
            else Children = new Node[capacity];
        }

        public object Owner { get; }

        public int Count { get; private set; }

        public Slice[] Keys { get; private set; }

        public TValue[]? Values { get; private set; }

        public Node[]? Children { get; private set; }

        /// <summary>A bit for each position that is known to have only marks. Readers set them; a race only loses a bit.</summary>
        public ulong Marks { get; set; }

        public bool IsLeaf => Children is null;

        public bool IsFull => Count == Capacity;

        public static Node Leaf(object owner, int capacity = FirstCapacity) => new(owner, capacity, leaf: true);

        public static Node Inner(object owner) => new(owner, Capacity, leaf: false);

        public Node CopyFor(object owner)
        {
            var copy = new Node(owner, Keys.Length, IsLeaf) { Count = Count, _skip = _skip, _prefix = _prefix };
            Array.Copy(_words, copy._words, Count);
            Array.Copy(Keys, copy.Keys, Count);
            if (IsLeaf) Array.Copy(Values!, copy.Values!, Count);
            else Array.Copy(Children!, copy.Children!, Count);
            return copy;
        }

        /// <summary>The first position whose key is at least <paramref name="key"/>.</summary>
        public int LowerBound(ReadOnlySpan<byte> key, out bool exact)
        {
            exact = false;
            int skip = _skip;
            if (skip > 0)
            {
                ReadOnlySpan<byte> prefix = skip <= ShortPrefix.Capacity ? _prefix[..skip] : Keys[0].Span[..skip];
                int order = key.Length >= skip ? key[..skip].SequenceCompareTo(prefix) : key.SequenceCompareTo(prefix);
                if (order != 0) return order < 0 ? 0 : Count;
            }

            ulong word = Word(key, skip);
            ReadOnlySpan<ulong> words = _words.AsSpan(0, Count);
            int low = 0, high = words.Length;
            while (low < high)
            {
                int middle = (low + high) >>> 1;
                ulong other = words[middle];
                int order = other == word ? CompareAfterWord(Keys[middle], key, skip + sizeof(ulong)) : other < word ? -1 : 1;
                if (order == 0)
                {
                    exact = true;
                    return middle;
                }

                if (order < 0) low = middle + 1;
                else high = middle;
            }

            return low;
        }

        /// <summary>The child that contains a key, or would contain it.</summary>
        public int ChildIndex(ReadOnlySpan<byte> key)
        {
            int position = LowerBound(key, out bool exact);
            return exact ? position : Math.Max(0, position - 1);
        }

        public ref TValue InsertKey(int position, Slice key)
        {
            MakeRoom(position, key);
            TValue[] values = Values!;
            Array.Copy(values, position, values, position + 1, Count - 1 - position);
            values[position] = default!;
            return ref values[position];
        }

        public void InsertChild(int position, Slice key, Node child)
        {
            MakeRoom(position, key);
            Array.Copy(Children!, position, Children!, position + 1, Count - 1 - position);
            Children![position] = child;
        }

        public void RemoveAt(int position)
        {
            int after = Count - position - 1;
            Array.Copy(_words, position + 1, _words, position, after);
            Array.Copy(Keys, position + 1, Keys, position, after);
            if (IsLeaf) Array.Copy(Values!, position + 1, Values!, position, after);
            else Array.Copy(Children!, position + 1, Children!, position, after);
            Shorten(Count - 1);
        }

        /// <summary>Moves everything from position <paramref name="at"/> on to a new node.</summary>
        public Node SplitAt(int at)
        {
            var right = new Node(Owner, Capacity, IsLeaf) { Count = Count - at };
            Array.Copy(Keys, at, right.Keys, 0, right.Count);
            if (IsLeaf) Array.Copy(Values!, at, right.Values!, 0, right.Count);
            else Array.Copy(Children!, at, right.Children!, 0, right.Count);
            Shorten(at);
            RebuildWords();
            right.RebuildWords();
            return right;
        }

        /// <summary>Adds everything from the next node, whose lower bound is <paramref name="separator"/>.</summary>
        public void MergeNext(Node next, Slice separator)
        {
            int total = Count + next.Count;
            EnsureCapacity(total);
            Array.Copy(next.Keys, 0, Keys, Count, next.Count);
            if (IsLeaf)
            {
                Array.Copy(next.Values!, 0, Values!, Count, next.Count);
            }
            else
            {
                Array.Copy(next.Children!, 0, Children!, Count, next.Count);
                // Key 0 of the next node may be above keys in its child 0. This is valid only for key 0, so use the lower bound.
                Keys[Count] = separator;
            }

            Count = total;
            RebuildWords();
        }

        /// <summary>Replaces key 0. In an inner node it must only be below key 1.</summary>
        public void ReplaceFirstKey(Slice key)
        {
            Keys[0] = key;
            RebuildWords();
        }

        /// <summary>Adds a key at the end without updating the words. Call <see cref="RebuildWords"/> afterwards.</summary>
        public void AppendUnindexed(Slice key, TValue? value, Node? child)
        {
            Keys[Count] = key;
            if (IsLeaf) Values![Count] = value!;
            else Children![Count] = child!;
            Count++;
        }

        public void RebuildWords()
        {
            // The keys are in order, so all of them share the common prefix of the first and the last key.
            _skip = Count == 0 ? 0 : Keys[0].Span.CommonPrefixLength(Keys[Count - 1].Span);
            if (_skip is > 0 and <= ShortPrefix.Capacity) Keys[0].Span[.._skip].CopyTo(_prefix);
            for (int i = 0; i < Count; i++) _words[i] = Word(Keys[i].Span, _skip);
        }

        private void MakeRoom(int position, Slice key)
        {
            EnsureCapacity(Count + 1);
            int after = Count - position;
            Array.Copy(_words, position, _words, position + 1, after);
            Array.Copy(Keys, position, Keys, position + 1, after);
            Keys[position] = key;
            Count++;
            // Only a new first or last key can shorten the common prefix.
            bool atEnd = position == 0 || position == Count - 1;
            if (atEnd && _skip > 0 && Keys[0].Span.CommonPrefixLength(Keys[Count - 1].Span) < _skip) RebuildWords();
            else _words[position] = Word(key.Span, _skip);
        }

        private void EnsureCapacity(int count)
        {
            if (count <= Keys.Length) return;
            int capacity = Math.Min(Capacity, Math.Max(count, Keys.Length * 2));
            Array.Resize(ref _words, capacity);
            Keys = Resized(Keys, capacity);
            if (IsLeaf) Values = Resized(Values!, capacity);
            else Children = Resized(Children!, capacity);
        }

        private void Shorten(int count)
        {
            Array.Clear(Keys, count, Count - count);
            if (IsLeaf) Array.Clear(Values!, count, Count - count);
            else Array.Clear(Children!, count, Count - count);
            Count = count;
        }

        private static T[] Resized<T>(T[] array, int capacity)
        {
            Array.Resize(ref array, capacity);
            return array;
        }

        /// <summary>
        /// Compares two keys with the same prefix and the same word. The word ends at <paramref name="end"/>. If a key ends within the word, the shorter key is a prefix of
        /// the longer one. Their lengths then decide, and the stored key's array is not read.
        /// </summary>
        private static int CompareAfterWord(in Slice stored, ReadOnlySpan<byte> key, int end) =>
            stored.Length <= end || key.Length <= end ? stored.Length - key.Length : stored.Span[end..].SequenceCompareTo(key[end..]);

        private static ulong Word(ReadOnlySpan<byte> key, int skip)
        {
            ReadOnlySpan<byte> rest = key[skip..];
            if (rest.Length >= 8) return BinaryPrimitives.ReadUInt64BigEndian(rest);
            ulong word = 0;
            for (int i = 0; i < rest.Length; i++) word |= (ulong)rest[i] << (56 - 8 * i);
            return word;
        }
    }
}
