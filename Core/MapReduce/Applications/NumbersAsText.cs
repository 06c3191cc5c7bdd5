using System.Buffers;

namespace Quorleans.MapReduce.Applications;

/// <summary>Adds a note to the job's report if all keys of a map task are numbers, and their order as text is not numeric.</summary>
/// <remarks>
/// Unsigned numbers with equally many digits before the point have the same order as text and by value. The first and the last key of
/// each such class therefore show whether the orders differ.
/// </remarks>
/// <param name="column">The first column of the sort key.</param>
/// <param name="by">The argument <c>by</c>, which begins with that column.</param>
internal sealed class NumbersAsText(SortKey column, string by)
{
    private const int LongestNumber = 128;
    private readonly Extremes?[] _classes = new Extremes?[2 * (LongestNumber + 1)];
    private readonly ArrayBufferWriter<byte> _number = new();
    private bool _hasText;

    /// <summary>Takes a key. Blank keys are ignored.</summary>
    public void Add(ReadOnlySpan<byte> key)
    {
        if (!_hasText && !key.Trim(" \t"u8).IsEmpty) _hasText = !TryAdd(key);
    }

    /// <summary>Adds the note, if it applies.</summary>
    public void Report(ITaskContext context)
    {
        if (_hasText) return;
        List<byte[]> keys = [];
        foreach (Extremes? some in _classes)
            if (some is not null) keys.AddRange(some.First.WrittenSpan.ToArray(), some.Last.WrittenSpan.ToArray());
        keys.Sort(ByteArrayComparer.Instance);
        byte[] previous = [];
        foreach (byte[] key in keys)
        {
            TryEncode(key);
            if (_number.WrittenSpan.SequenceCompareTo(previous) < 0)
            {
                string numeric = by.Insert(column.Column.Length, ":number");
                context.Count($"note: tasks whose keys are numbers that are sorted as text; --arg by={numeric} sorts them by value");
                return;
            }

            previous = _number.WrittenSpan.ToArray();
        }
    }

    private bool TryAdd(ReadOnlySpan<byte> key)
    {
        if (key.Length > LongestNumber) return false;
        if (key.ContainsAnyExceptInRange((byte)'0', (byte)'9') && !TryEncode(key)) return false;
        int point = key.IndexOf(column.Point ?? (byte)'.');
        int index = (2 * (point < 0 ? key.Length : point)) + (char.IsAsciiDigit((char)key[0]) ? 0 : 1);
        Extremes extremes = _classes[index] ??= new Extremes();
        if (extremes.First.WrittenCount == 0 || key.SequenceCompareTo(extremes.First.WrittenSpan) < 0) Set(extremes.First, key);
        if (key.SequenceCompareTo(extremes.Last.WrittenSpan) > 0) Set(extremes.Last, key);
        return true;
    }

    private bool TryEncode(ReadOnlySpan<byte> key)
    {
        _number.ResetWrittenCount();
        return column.TryWriteNumber(key, _number);
    }

    private static void Set(ArrayBufferWriter<byte> buffer, ReadOnlySpan<byte> key)
    {
        buffer.ResetWrittenCount();
        buffer.Write(key);
    }

    private sealed class Extremes
    {
        public ArrayBufferWriter<byte> First { get; } = new();

        public ArrayBufferWriter<byte> Last { get; } = new();
    }
}
