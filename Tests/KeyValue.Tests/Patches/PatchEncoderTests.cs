using System.Globalization;
using System.Security.Cryptography;
using static System.Text.Encoding;

namespace Quorleans.KeyValue.Tests;

/// <summary>The difference of two values, and its application by the store.</summary>
public sealed class PatchEncoderTests
{
    public static TheoryData<bool, string> Edits => new(
        from hasGuids in (bool[])[true, false]
        from edit in (string[])["change", "append", "remove first", "remove many", "insert", "queue", "move"]
        select (hasGuids, edit));

    [Theory]
    [MemberData(nameof(Edits))]
    public void EditOfAList_GivesASmallPatch_AlthoughLaterIdsChange(bool hasGuids, string edit)
    {
        List<int> lines = [.. Enumerable.Range(0, 1200)];
        byte[] old = Cart(lines, hasGuids, changes: 9);
        if (edit is "append" or "queue") lines.Add(5000);
        if (edit is "remove first" or "queue" or "move") lines.RemoveAt(0);
        if (edit == "remove many") lines.RemoveRange(20, 300);
        if (edit == "insert") lines.Insert(7, 5000);
        if (edit == "move") lines.Insert(600, 0);
        byte[] next = Cart(lines, hasGuids, changes: 10);
        byte[] patch = PatchEncoder.TryEncode(old, next, next.Length / 4)!;
        Assert.InRange(patch.Length, 1, 250);
        Assert.Equal(next, Apply(patch, [old]));
    }

    [Fact, Slow]
    public void RandomEdits_AreReproduced_FromOneValueAndFromPieces()
    {
        string[] scraps = ["$", "$id\":\"", "$ref\":\"", "\"", "0", "7", "999999999", "1234567890", "},{"];
        int patched = 0;
        for (int seed = 0; seed < 3000; seed++)
        {
            Random random = new(seed);
            List<int> lines = [.. Enumerable.Range(0, random.Next(60))];
            byte[] old = Scratch(Cart(lines, seed % 2 == 0, 1));
            for (int i = random.Next(4); i > 0; i--)
            {
                if (lines.Count > 0 && random.Next(2) == 0) lines.RemoveAt(random.Next(lines.Count));
                else lines.Insert(random.Next(lines.Count + 1), random.Next(100));
            }

            byte[] next = Scratch(Cart(lines, seed % 2 == 0, 2));
            int pieceBytes = seed % 3 == 0 ? int.MaxValue : (old.Length / random.Next(1, 5)) + 1;
            byte[][] pieces = [.. old.Chunk(pieceBytes)], keys = seed % 3 == 0 ? [] : [.. pieces.Select((_, i) => KeyOf(i))];
            if (PatchEncoder.TryEncode(old, next, 2 * next.Length, keys, pieceBytes, random.Next(old.Length)) is not { } patch) continue;
            patched++;
            Assert.True(next.AsSpan().SequenceEqual(Apply(patch, pieces)), $"seed {seed}");

            byte[] Scratch(byte[] json)
            {
                string text = ASCII.GetString(json);
                for (int i = random.Next(5); i > 0; i--) text = text.Insert(random.Next(text.Length), scraps[random.Next(scraps.Length)]);
                return ASCII.GetBytes(text);
            }
        }

        Assert.InRange(patched, 2500, 3000);
    }

    [Fact]
    public void BinaryValue_WithALongInsertionAndRemoval_CostsLittleMoreThanTheNewBytes()
    {
        byte[] old = new byte[500_000], added = new byte[20_000];
        new Random(1).NextBytes(old);
        new Random(2).NextBytes(added);
        byte[] next = [.. old[..1000], .. added, .. old[1000..200_000], .. old[300_000..]];
        byte[] patch = PatchEncoder.TryEncode(old, next, next.Length / 4)!;
        Assert.InRange(patch.Length, added.Length, added.Length + 50);
        Assert.Equal(next, Apply(patch, [old]));
        Assert.Null(PatchEncoder.TryEncode(old, added, added.Length / 4));
    }

    [Fact]
    public void DamagedPatch_OrAnotherBase_GivesTheRightValueOrNone()
    {
        byte[] old = Cart([.. Enumerable.Range(0, 30)], true, 1), next = Cart([.. Enumerable.Range(1, 31)], true, 2);
        byte[] patch = PatchEncoder.TryEncode(old, next, next.Length)!;
        Random random = new(1);
        for (int i = 0; i < 5000; i++)
        {
            (byte[] bad, byte[] other) = ([.. patch], [.. old]);
            if (i % 4 == 0) other[random.Next(other.Length)] ^= 1;
            else if (i % 4 == 1) bad = bad[..random.Next(bad.Length)];
            else bad[random.Next(bad.Length)] = (byte)random.Next(256);
            if (Apply(bad, [other]) is { } value) Assert.Equal(next, value);
        }
    }

    /// <summary>The JSON of a grain state. Each tenth line refers to the first object, and to the line itself.</summary>
    internal static byte[] Cart(List<int> lines, bool hasGuids, int changes)
    {
        IEnumerable<string> items = lines.Select((line, i) => string.Create(CultureInfo.InvariantCulture,
            $"{{\"$id\":\"{i + 2}\",\"$type\":\"Shop.Line, Shop\",\"Product\":\"{NameOf(line)}\",\"Quantity\":1{ReferencesOf(line, i)}}}"));
        return ASCII.GetBytes(string.Create(CultureInfo.InvariantCulture,
            $"{{\"$id\":\"0\",\"Changes\":{changes},\"Lines\":{{\"$id\":\"1\",\"$values\":[{string.Join(',', items)}]}}}}"));

        object NameOf(int line) => hasGuids ? new Guid(SHA256.HashData(BitConverter.GetBytes(line))[..16]) : line;

        static string ReferencesOf(int line, int i) =>
            line % 10 == 5 ? $",\"Cart\":{{\"$ref\":\"0\"}},\"Self\":{{\"$ref\":\"{i + 2}\"}}" : "";
    }

    private static byte[] KeyOf(int piece) => ASCII.GetBytes($"{{k}}{piece}");

    /// <summary>Patches the first of some stored values.</summary>
    private static byte[]? Apply(byte[] patch, byte[][] pieces)
    {
        Store.KeySpace keys = new Store.Shard(new ShardId(0)).KeySpace;
        for (int i = pieces.Length - 1; i >= 0; i--) keys.Set(KeyOf(i), pieces[i]);
        OperationView operation = new() { Kind = OperationKind.CompareAndPatch, Number = pieces.Length, Key = KeyOf(0), Value = patch };
        bool isApplied = keys.Execute(operation, 1 << 20).Status == OperationStatus.Ok;
        keys.Read(KeyOf(0), out ReadOnlySpan<byte> value);
        Assert.True(isApplied || value.SequenceEqual(pieces[0]));
        return isApplied ? value.ToArray() : null;
    }
}
