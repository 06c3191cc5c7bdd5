using System.Numerics;

namespace Quorleans.KeyValue.Store;

internal sealed partial class CowTree<TValue>
{
    public partial struct Cursor
    {
        /// <summary>
        /// Moves on while the value is a mark. Shared nodes never change, so they remember their marks, and later readers of any clone pass
        /// them in logarithmic time.
        /// </summary>
        /// <param name="isMark">The test. It must be the same for a tree and all its clones.</param>
        /// <param name="isReverse">The direction.</param>
        public void SkipMarks(Func<TValue, bool> isMark, bool isReverse)
        {
            if (_leaf is not null && !TryStop(_tree._root!, Key.Span, isMark, isReverse ? -1 : 1)) _leaf = null;
        }

        /// <summary>Stops at a node's next value that is no mark, from one of its keys on, or from its edge if that is empty.</summary>
        private bool TryStop(Node node, ReadOnlySpan<byte> from, Func<TValue, bool> isMark, int step)
        {
            bool isShared = !ReferenceEquals(node.Owner, _tree._owner);
            int first = !from.IsEmpty ? node.ChildIndex(from) : step > 0 ? 0 : node.Count - 1;
            for (int i = first; (uint)i < (uint)node.Count; i += step)
            {
                if ((node.Marks & (1UL << i)) != 0) continue;
                if (node.Children is { } children)
                {
                    if (TryStop(children[i], i == first ? from : [], isMark, step)) return true;
                    if (BitOperations.PopCount(children[i].Marks) < children[i].Count) continue;
                }
                else if (!isMark(node.Values![i]))
                {
                    (_leaf, _index) = (node, i);
                    return true;
                }

                if (isShared) node.Marks |= 1UL << i;
            }

            return false;
        }
    }
}
