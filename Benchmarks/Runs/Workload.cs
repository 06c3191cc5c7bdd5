using System.Buffers.Binary;
using System.Globalization;
using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace Quorleans.Benchmarks.Runs;

/// <summary>The same operations for each engine. Each value contains the number of its put, and each result is checked.</summary>
internal sealed class Workload(IEngine engine, string folder, int valueBytes, int puts)
{
    private const int HotKeys = 5000, Gets = 200_000, ColdGets = 3000, ColdRounds = 7, Pages = 3000, PageItems = 100;
    private const int DontNeed = 4;

    private readonly byte[] _key = [0, .. "$grains/shop/cart/0000000000000000/s1"u8];
    private readonly int[] _lastPut = new int[puts * 2 / 3];
    private readonly Random _random = new(1);
    private readonly List<(string Name, double Microseconds)> _results = [];

    /// <summary>The bytes written for each byte put; NaN if the system does not tell.</summary>
    public double Amplification { get; private set; }

    /// <returns>The CPU time of the whole process for one operation of each kind.</returns>
    public List<(string Name, double Microseconds)> Run()
    {
        double before = BytesWritten();
        Measure("put, with merges", Load);
        Amplification = (BytesWritten() - before) / ((double)puts * (_key.Length + valueBytes));
        int[] present = [.. Enumerable.Range(0, _lastPut.Length).Where(id => _lastPut[id] > 0)];
        _random.Shuffle(present);
        if (OperatingSystem.IsLinux()) MeasureColdGets(present);

        ScanAll(present.Length);
        Measure("get of any key", () => Get(Gets, _ => present[_random.Next(present.Length)]));
        Measure("hot get", () => Get(Gets, _ => present[_random.Next(Math.Min(HotKeys, present.Length))]));
        Measure("get of a missing key", () => Get(Gets, i => _lastPut.Length + i));
        Measure("scan, for each item", () => ScanAll(present.Length));
        Measure($"scan of {PageItems} items", ScanPages);
        return _results;
    }

    private static double BytesWritten() => OperatingSystem.IsLinux()
        ? double.Parse(File.ReadLines("/proc/self/io").ElementAt(1)["wchar:".Length..], CultureInfo.InvariantCulture)
        : double.NaN;

    [DllImport("libc", EntryPoint = "posix_fadvise")]
    private static extern int Advise(SafeFileHandle file, long offset, long length, int advice);

    private void Measure(string name, Func<int> work)
    {
        GC.Collect();
        TimeSpan before = Environment.CpuUsage.TotalTime;
        int operations = work();
        _results.Add((name, (Environment.CpuUsage.TotalTime - before).TotalMicroseconds / operations));
    }

    /// <summary>The first round includes the index pages, which runs read on demand and RocksDB loads when it opens a file.</summary>
    private void MeasureColdGets(int[] present)
    {
        for (int round = 0; round <= ColdRounds; round++)
        {
            DropSystemCache();
            string name = round == 0 ? "cold get, first round" : "cold get, median of later rounds";
            Measure(name, () => Get(ColdGets, i => present[((round * ColdGets) + i) % present.Length]));
        }

        (string, double) median = _results[^ColdRounds..].OrderBy(result => result.Microseconds).ElementAt(ColdRounds / 2);
        _results.RemoveRange(_results.Count - ColdRounds, ColdRounds);
        _results.Add(median);
    }

    private int Load()
    {
        byte[] value = new byte[valueBytes];
        _random.NextBytes(value);
        for (int put = 1; put <= puts; put++)
        {
            int id = _random.Next(_lastPut.Length);
            _lastPut[id] = put;
            BinaryPrimitives.WriteInt32LittleEndian(value, put);
            BinaryPrimitives.WriteInt32LittleEndian(value.AsSpan(sizeof(int)), id);
            engine.Put(KeyOf(id), value);
        }

        engine.Settle();
        return puts;
    }

    private int Get(int count, Func<int, int> choose)
    {
        for (int i = 0; i < count; i++)
        {
            int id = choose(i);
            byte[]? value = engine.Get(KeyOf(id));
            if ((value is null ? 0 : BinaryPrimitives.ReadInt32LittleEndian(value)) != (id < _lastPut.Length ? _lastPut[id] : 0))
                throw new InvalidDataException($"The key {id} has a wrong value.");
        }

        return count;
    }

    private int ScanAll(int expected)
    {
        int count = 0;
        for (byte shard = 0; shard < IEngine.Shards; shard++) count += Scan([shard], int.MaxValue);
        return count == expected ? count : throw new InvalidDataException($"The scan found {count} of {expected} items.");
    }

    private int ScanPages()
    {
        for (int i = 0; i < Pages; i++) Scan(KeyOf(_random.Next(_lastPut.Length)), PageItems);
        return Pages;
    }

    private int Scan(byte[] from, int limit)
    {
        int count = 0;
        engine.Scan(from, limit, (_, value) =>
        {
            count++;
            if (BinaryPrimitives.ReadInt32LittleEndian(value) != _lastPut[BinaryPrimitives.ReadInt32LittleEndian(value[sizeof(int)..])])
                throw new InvalidDataException("A scan returned an old value.");
        });
        return count;
    }

    private byte[] KeyOf(int id)
    {
        ulong mixed = (ulong)id * 0x9e3779b97f4a7c15;
        _key[0] = (byte)(id % IEngine.Shards);
        for (int i = 0; i < 16; i++) _key[19 + i] = "0123456789abcdef"u8[(int)(mixed >> (60 - (4 * i))) & 15];
        return _key;
    }

    private void DropSystemCache()
    {
        foreach (string path in Directory.EnumerateFiles(folder))
        {
            if (!path.EndsWith(".sst", StringComparison.Ordinal) && !Path.GetFileName(path).StartsWith("run-", StringComparison.Ordinal))
                continue;
            using SafeFileHandle file = File.OpenHandle(path, share: FileShare.ReadWrite | FileShare.Delete);
            if (Advise(file, 0, 0, DontNeed) is not 0 and var error) throw new IOException($"posix_fadvise of '{path}' failed: {error}.");
        }
    }
}
