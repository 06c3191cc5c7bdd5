using Quorleans.MapReduce.Engine;

namespace Quorleans.MapReduce.Tasks;

/// <summary>Lines of the form <c>key TAB value</c>.</summary>
internal static class LinePairs
{
    /// <summary>
    /// A record as a line for a program. Line breaks inside of values stay, because a program that parses CSV or counts bytes needs them.
    /// The counter tells the user of any other program that it took one record for several.
    /// </summary>
    public static ReadOnlySpan<byte> LineOf(ReadOnlySpan<byte> record, IUtf8MapContext context)
    {
        if (context is MapContext task) record = task.JoinLines(record);
        if (record.Contains((byte)'\n')) context.Count("records with line breaks, which a program reads as several lines");
        return record;
    }

    /// <summary>Emits a line as a pair. Without a TAB all of it is the key.</summary>
    public static void Emit(ReadOnlySpan<byte> line, IUtf8MapContext context)
    {
        int tab = line.IndexOf((byte)'\t');
        if (tab < 0) context.Emit(line, default);
        else context.Emit(line[..tab], line[(tab + 1)..]);
    }

    /// <summary>Emits a line as a pair from which <see cref="PairWriter"/> makes the same line. A TAB before an empty value belongs to the key.</summary>
    public static void EmitWhole(ReadOnlySpan<byte> line, IUtf8MapContext context)
    {
        if (line.IndexOf((byte)'\t') == line.Length - 1) context.Emit(line, default);
        else Emit(line, context);
    }
}

/// <summary>Takes the input's lines as the output of a mapper.</summary>
internal sealed class LineMapper : IUtf8Mapper
{
    /// <inheritdoc/>
    public void Map(ReadOnlySpan<byte> record, IUtf8MapContext context) => LinePairs.Emit(LinePairs.LineOf(record, context), context);
}

/// <summary>Writes pairs as lines.</summary>
internal sealed class PairWriter : IUtf8Reducer
{
    private byte[] _line = new byte[256];

    /// <inheritdoc/>
    public void Reduce(ReadOnlySpan<byte> key, IUtf8Values values, IUtf8ReduceContext context)
    {
        while (values.MoveNext())
        {
            ReadOnlySpan<byte> value = values.Current;
            int length = key.Length + 1 + value.Length;
            if (_line.Length < length) _line = new byte[2 * length];
            key.CopyTo(_line);
            _line[key.Length] = (byte)'\t';
            value.CopyTo(_line.AsSpan(key.Length + 1));

            // A line without a TAB is written without one.
            context.Write(_line.AsSpan(0, value.IsEmpty ? key.Length : length), default);
        }
    }
}
