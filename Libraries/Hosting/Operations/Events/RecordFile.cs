using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using static System.FormattableString;

namespace Quorleans.Hosting;

/// <summary>
/// The newest records of one kind, in memory and in a file with one line for each. A full file replaces the one before it, so the two
/// have between one and two times the capacity. Thread-safe, but only one thread may load and save.
/// </summary>
/// <param name="path">The file.</param>
/// <param name="capacity">The number of records that it keeps.</param>
internal sealed class RecordFile<T>(string path, int capacity)
    where T : class
{
    private const int PrefixLength = 9;
    private const long LargestFileBytes = 16 << 20;
    private static readonly JsonSerializerOptions Json = new(OwnJson.Web)
    {
        DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingDefault, RespectNullableAnnotations = true,
    };

    private readonly Lock _lock = new();
    private readonly Queue<T> _records = new();
    private long _added, _saved;
    private int _lines;
    private bool _mayBeTorn;

    /// <summary>Whether <see cref="Save"/> has work.</summary>
    public bool HasUnsaved
    {
        get
        {
            lock (_lock) return _added > _saved;
        }
    }

    private string OldPath => path + ".old";

    /// <summary>Returns the records in the order in which they were added.</summary>
    public T[] ToArray()
    {
        lock (_lock) return [.. _records];
    }

    /// <summary>Adds a record in memory.</summary>
    public void Add(T record)
    {
        lock (_lock)
        {
            Keep(record);
            _added++;
        }
    }

    /// <summary>Reads the records of earlier runs. Call it before <see cref="Add"/>.</summary>
    /// <returns>False if some were unreadable.</returns>
    public bool Load()
    {
        bool isOldWhole = Load(OldPath);
        return Load(path) && isOldWhole;
    }

    /// <summary>Appends the new records to the file, without a sync. After a failure, the next call tries the rest again.</summary>
    /// <exception cref="IOException">The disk is full or has failed.</exception>
    /// <exception cref="UnauthorizedAccessException">The file is not writable.</exception>
    public void Save()
    {
        T[] unsaved;
        lock (_lock)
        {
            _saved = Math.Max(_saved, _added - _records.Count);
            unsaved = [.. _records.TakeLast((int)(_added - _saved))];
        }

        foreach (T record in unsaved)
        {
            Append(JsonSerializer.Serialize(record, Json));
            lock (_lock) _saved++;
        }
    }

    private static string PrefixOf(string json) => Invariant($"{Crc32C.Append(0, Encoding.UTF8.GetBytes(json)):x8} ");

    private static T? Parse(string line)
    {
        if (line.Length <= PrefixLength) return null;
        string json = line[PrefixLength..];
        try
        {
            return line.StartsWith(PrefixOf(json), StringComparison.Ordinal) ? JsonSerializer.Deserialize<T>(json, Json) : null;
        }
        catch (JsonException)
        {
            return null;
        }
    }

    private static string? TryRead(string file)
    {
        try
        {
            if (!File.Exists(file)) return "";
            return new FileInfo(file).Length <= LargestFileBytes ? File.ReadAllText(file) : null;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }

    private bool Load(string file)
    {
        if (TryRead(file) is not { } text)
        {
            // Records behind unreadable content would be lost, too. So the next one begins a new file.
            _lines = capacity;
            return false;
        }

        string[] lines = text.Split('\n', StringSplitOptions.RemoveEmptyEntries);
        T[] records = [.. lines.Select(Parse).OfType<T>()];
        lock (_lock) Array.ForEach(records, Keep);
        _lines = lines.Length;
        _mayBeTorn = text is not ([] or [.., '\n']);
        return records.Length == lines.Length;
    }

    private void Keep(T record)
    {
        _records.Enqueue(record);
        if (_records.Count > capacity) _records.Dequeue();
    }

    private void Append(string json)
    {
        if (_lines >= capacity)
        {
            if (File.Exists(path)) File.Move(path, OldPath, overwrite: true);
            _lines = 0;
        }

        using FileStream file = PrivateFiles.Open(path, FileMode.Append, FileAccess.Write, FileShare.ReadWrite, bufferBytes: 0);
        // A crash or a full disk may have cut the last line off. It must not spoil this one.
        string separator = _mayBeTorn ? "\n" : "";
        _mayBeTorn = true;
        file.Write(Encoding.UTF8.GetBytes($"{separator}{PrefixOf(json)}{json}\n"));
        _mayBeTorn = false;
        _lines++;
    }
}
