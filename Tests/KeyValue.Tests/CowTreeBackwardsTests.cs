using Quorleans.KeyValue.Store;

namespace Quorleans.KeyValue.Tests;

/// <summary>The tree read from its end, compared with the same keys read from the beginning.</summary>
[Slow]
public sealed class CowTreeBackwardsTests
{
    [Fact]
    public void Cursor_GoesBackwards_FromAnyBound()
    {
        Random random = new(1);
        for (int round = 0; round < 60; round++)
        {
            CowTree<int> tree = new();
            for (int i = random.Next(800); i > 0; i--)
            {
                if (random.Next(4) == 0) tree.Remove(Key(random));
                else tree.GetOrAdd(Key(random), out _) = i;
            }

            List<byte[]> keys = [];
            for (CowTree<int>.Cursor cursor = tree.Seek([], inclusive: true); !cursor.IsEnd; cursor.MoveNext()) keys.Add(cursor.Key.Span.ToArray());
            for (int i = 0; i < 20; i++)
            {
                byte[] bound = i == 0 ? [] : Key(random);
                List<byte[]> back = [];
                for (CowTree<int>.Cursor cursor = tree.SeekBelow(bound); !cursor.IsEnd; cursor.MovePrevious()) back.Add(cursor.Key.Span.ToArray());
                Assert.Equal(keys.Where(key => bound.Length == 0 || key.AsSpan().SequenceCompareTo(bound) < 0).Reverse(), back);
            }
        }
    }

    private static byte[] Key(Random random) => System.Text.Encoding.ASCII.GetBytes($"{"ab"[random.Next(2)]}{random.Next(600)}");
}
