using System.ComponentModel;
using System.Globalization;

namespace Quorleans.MapReduce.Engine;

/// <summary>Records that are malformed or that user code failed on, over all tasks of a job. Safe for several threads.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class BadRecords
{
    private const int MostRemembered = 100;

    // Finding a line reads the file up to the record. For a skipped record every task of a huge file would do that.
    private const long MostBytesForLine = 256 << 20;
    private readonly Lock _lock = new();
    private readonly List<string> _places = [];
    private readonly long _allowed;
    private long _count;

    /// <param name="allowed">The maximum number of skipped records; 0: the first one ends the job.</param>
    public BadRecords(long allowed) => _allowed = allowed;

    /// <summary>Whether any may be skipped.</summary>
    public bool MaySkip => _allowed > 0;

    /// <summary>The number of skipped records.</summary>
    public long Count
    {
        get
        {
            lock (_lock) return _count;
        }
    }

    /// <summary>The positions and errors of the first of them, in no order.</summary>
    public IReadOnlyList<string> Places
    {
        get
        {
            lock (_lock) return [.. _places];
        }
    }

    /// <summary>Skips a reader's last record, on which the mapper failed.</summary>
    /// <exception cref="MapReduceException">There are too many.</exception>
    internal void Skip(string path, RecordReader reader, Exception e) => Skip(path, reader, Describe.Exception(e), JobFailure.UserCode, e);

    /// <summary>Skips a reader's last record, which must not be mapped again.</summary>
    /// <exception cref="MapReduceException">There are too many.</exception>
    internal void SkipUnseen(string path, RecordReader reader) =>
        Skip(path, reader, "it ended the process of an earlier attempt", JobFailure.UserCode, null);

    /// <summary>Skips a reader's last record, which breaks the rules of its format.</summary>
    /// <exception cref="MapReduceException">There are too many.</exception>
    internal void SkipMalformed(string path, RecordReader reader, string why) => Skip(path, reader, why, JobFailure.Format, null);

    private void Skip(string path, RecordReader reader, string why, JobFailure failure, Exception? e)
    {
        bool isTooMany;
        lock (_lock)
        {
            isTooMany = _count == _allowed;
            if (!isTooMany && ++_count > MostRemembered) return;
        }

        long? line = isTooMany || reader.IsDecoded || reader.Position <= MostBytesForLine ? reader.LineAt(reader.Position) : null;
        string place = string.Create(CultureInfo.InvariantCulture, $"the record at byte {reader.Position} of {path}: {why}");
        if (line is not null) place = string.Create(CultureInfo.InvariantCulture, $"line {line}, {place}");
        if (isTooMany) throw new MapReduceException(failure, TooMany(place, failure), e);
        lock (_lock) _places.Add(place);
    }

    private string TooMany(string place, JobFailure failure)
    {
        if (_allowed > 0) return $"more than {_allowed} bad records, which is the limit; the last was {place}";
        return failure == JobFailure.Format
            ? $"the input is malformed in {place}. Correct the file, or skip such records with --max-bad-records N"
            : $"the mapper failed on {place}";
    }
}
