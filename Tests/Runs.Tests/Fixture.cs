global using Entries = System.Collections.Generic.SortedDictionary<string, Quorleans.Runs.Tests.Entry>;
using System.Text;
using Quorleans.Raft.Storage;

namespace Quorleans.Runs.Tests;

/// <summary>An item, or a deletion mark if the value is null. Each character of a key or a value stands for one byte.</summary>
internal sealed record Entry(string? Value, long Version, bool Expires = false);

/// <summary>Writes and reads runs as sorted dictionaries.</summary>
internal static class Fixture
{
    public static readonly RunOptions Tiny = new() { BlockBytes = 32, BufferBytes = 256, SyncBytes = 1024, CacheBytes = 2048 };

    public static RunStore Store(IDisk disk, RunOptions? options = null, ulong seed = 1) => new(disk, options ?? Tiny, Hash, seed);

    public static UInt128 Hash(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, long version)
    {
        UInt128 hash = (ulong)version, prime = new(1 << 24, 0x13b);
        foreach (byte b in key) hash = (hash ^ b) * prime;
        foreach (byte b in value) hash = (hash ^ b) * prime;
        return hash;
    }

    public static byte[] Bytes(string text) => Encoding.Latin1.GetBytes(text);

    public static string Text(ReadOnlySpan<byte> bytes) => Encoding.Latin1.GetString(bytes);

    public static Entries Empty() => new(StringComparer.Ordinal);

    /// <summary>Small values, large ones and marks, with the versions after a revision.</summary>
    public static Entries Mixed(int count, long after = 0, int stride = 1)
    {
        Entries entries = Empty();
        for (int i = 0; i < count; i++)
        {
            long version = after + i + 1;
            string? value = version % 5 == 0 ? null : $"{version}".PadRight(version % 7 == 0 ? 70 : 4, '.');
            entries[$"key{i * stride:d4}"] = new Entry(value, version, value is not null && i % 3 == 0);
        }

        return entries;
    }

    public static Run[] Write(RunStore store, params Entries[] runs) => Write(store, RunFormat.Compressed, runs);

    public static Run[] Write(RunStore store, RunFormat format, params Entries[] runs)
    {
        using RunFileWriter writer = store.Create("g1", format);
        foreach (Entries entries in runs)
        {
            long[] versions = [.. entries.Values.Select(entry => entry.Version).DefaultIfEmpty(1)];
            writer.Begin(versions.Min() - 1, versions.Max());
            foreach ((string key, Entry entry) in entries)
            {
                if (entry.Value is null) writer.AddMark(Bytes(key), entry.Version);
                else writer.Add(Bytes(key), Bytes(entry.Value), entry.Version, entry.Expires);
            }

            writer.End();
        }

        return writer.Commit();
    }

    public static Run Copy(Run run, RunStore to, int pieceBytes)
    {
        using RunFileWriter writer = to.Create("g1");
        writer.Begin(0, 1);
        writer.AddMark("so that the copy has another offset"u8, 1);
        writer.End();
        writer.BeginCopy(run.Info);
        for (long at = 0; at < run.Info.Length; at += pieceBytes)
        {
            byte[] piece = new byte[Math.Min(pieceBytes, run.Info.Length - at)];
            run.ReadBytes(at, piece);
            writer.AppendCopy(piece);
        }

        writer.EndCopy();
        Run[] runs = writer.Commit();
        runs[0].Release();
        return runs[1];
    }

    /// <summary>Replaces the planned runs by their merge.</summary>
    public static Run[] Merge(Run[] runs, MergePlan plan, long stepBytes = 100)
    {
        using var merge = new RunMerge("g1", runs, plan, RunFormat.Compressed);
        Run? merged;
        do merged = merge.Step(stepBytes);
        while (merged is null);
        Assert.Equal(merge.InputBytes, merge.BytesPassed);
        return [.. runs[..plan.Start], merged, .. runs[(plan.Start + plan.Count)..]];
    }

    public static void Release(IEnumerable<Run> runs)
    {
        foreach (Run run in runs) run.Release();
    }

    public static Entry? Find(Run[] runs, string key) =>
        Run.Find(runs, Bytes(key), withValue: true) is { } item
            ? new(item.IsMark ? null : Text(item.Value), item.Version, item.Expires)
            : null;

    /// <summary>Reads a cursor to its end and disposes it.</summary>
    public static List<KeyValuePair<string, Entry>> Drain(RunCursor cursor)
    {
        using (cursor)
        {
            List<KeyValuePair<string, Entry>> entries = [];
            while (cursor.MoveNext())
                entries.Add(new(Text(cursor.Key), new(cursor.IsMark ? null : Text(cursor.ReadValue()), cursor.Version, cursor.Expires)));
            Assert.False(cursor.MoveNext());
            return entries;
        }
    }

    public static void AssertSame(IEnumerable<KeyValuePair<string, Entry>> expected, IEnumerable<KeyValuePair<string, Entry>> actual) =>
        Assert.Equal(expected.Select(pair => $"{pair}"), actual.Select(pair => $"{pair}"), StringComparer.Ordinal);
}
