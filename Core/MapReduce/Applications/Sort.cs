using System.Buffers;
using System.ComponentModel;
using System.Runtime.CompilerServices;

namespace Quorleans.MapReduce.Applications;

/// <summary>
/// Sorts lines by their bytes. <c>--arg record=BYTES</c> sorts records of one size instead, and <c>--arg key=OFFSET:LENGTH</c> compares only a part of each.
/// <c>--arg by=COLUMN[:number][:reverse][:ignore-case],…</c> sorts by columns. A column is a name in the header, or a number from 1; 0 is the whole record.
/// docs/mapreduce-inputs.md has the other arguments.
/// The output files continue each other, and the first one begins with the header of CSV and TSV.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class Sort : IMapReduceApplication
{
    private const int LongestRecord = 1 << 20;
    private const byte HeaderKey = 0, RecordKey = 1;

    /// <inheritdoc/>
    public IReadOnlyList<JobDefinition> Define(JobArguments arguments)
    {
        int size = arguments.Number("record", 0, 1, LongestRecord);
        (int offset, int length) = Key(arguments.Find("key"));
        if (size > 0 && length > 0 && offset + length > size) throw new JobArgumentException($"the key {offset}:{length} lies outside a record of {size} bytes");
        bool unique = arguments.Flag("unique");
        SortKey[]? by = By(arguments);
        // Column 0 is the whole record, of which the key is a part.
        if (by is not null && length > 0 && by is not [{ Column: "0", IsNumber: false, IsReverse: false, IgnoresCase: false }]) throw new JobArgumentException("the argument key cannot be combined with by or reverse");
        SortKey first = by?[0] ?? SortKey.Parse("0", point: null)[0];
        string columns = arguments.Find("by") ?? "0";
        Func<IUtf8Mapper> mapper =
            by is not null ? () => new ColumnMapper(by, offset, length, first.IsNumber ? null : new NumbersAsText(first, columns))
            : length > 0 ? () => new PartMapper(offset, length)
            : () => new WholeMapper(new NumbersAsText(first, columns));
        return
        [
            JobDefinition.Create("sort", mapper, () => new Reducer(isWhole: by is null && length == 0, hasHeader: by is not null, mayDiffer: length > 0, unique)) with
            {
                Input = size == 0 ? RecordFormats.Lines : RecordFormats.FixedSize(size),
                Output = size == 0 ? OutputFormat.Lines : OutputFormat.Raw,
                TotalOrder = true,
                NeedsReducersBecause = "its output would not be sorted",
                Columns = [.. (by ?? []).Select(static key => key.Column).Where(static column => column != "0")],
                InputProblem = (format, _) => ProblemOf(format, size, keepsHeader: by is not null),
            },
        ];
    }

    // The arguments determine the form of the output, and the job's settings may name a format that contradicts them.
    private static string? ProblemOf(IRecordFormat format, int size, bool keepsHeader)
    {
        if (RecordFormats.SizeOf(format) is int given && given != size)
            return $"the format fixed:{given} needs the argument record={given}{(size > 0 ? $", not record={size}" : "")}";
        if (size > 0 && format is IFieldFormat) return $"the argument record={size} contradicts the format; leave out one of them";
        return format is CsvFormat { HeaderRecord: > 0 } && !keepsHeader
            ? "a table with a header needs the argument by, or the output would lose the header; by=0 sorts whole records"
            : null;
    }

    private static SortKey[]? By(JobArguments arguments)
    {
        string? by = arguments.Find("by");
        bool reverse = arguments.Flag("reverse");
        byte? point = arguments.Find("decimal") switch
        {
            null => null,
            "point" or "." => (byte)'.',
            "comma" or "," => (byte)',',
            { } text => throw new JobArgumentException($"the argument decimal must be point or comma; \"{text}\" is not"),
        };
        if (by is null && point is not null) throw new JobArgumentException("the argument decimal needs by=COLUMN:number");
        if (by is null && !reverse) return null;
        SortKey[] keys = SortKey.Parse(by ?? "0", point);
        return reverse ? [.. keys.Select(static key => key with { IsReverse = !key.IsReverse })] : keys;
    }

    private static (int Offset, int Length) Key(string? text)
    {
        if (text is null) return (0, 0);
        string[] parts = text.Split(':');
        if (parts.Length == 2 && int.TryParse(parts[0], out int offset) && int.TryParse(parts[1], out int length) && offset is >= 0 and <= LongestRecord && length is > 0 and <= LongestRecord)
            return (offset, length);
        throw new JobArgumentException($"the argument key must be OFFSET:LENGTH in bytes, such as 0:10; \"{text}\" is not");
    }

    private sealed class WholeMapper(NumbersAsText numbers) : IUtf8Mapper
    {
        [MethodImpl(MethodImplOptions.AggressiveOptimization)]
        public void Map(ReadOnlySpan<byte> record, IUtf8MapContext context)
        {
            numbers.Add(record);
            context.Emit(record, default);
        }

        public void Finish(IUtf8MapContext context) => numbers.Report(context);
    }

    private sealed class PartMapper(int offset, int length) : IUtf8Mapper
    {
        [MethodImpl(MethodImplOptions.AggressiveOptimization)]
        public void Map(ReadOnlySpan<byte> record, IUtf8MapContext context)
        {
            context.Emit(PartOf(record, offset, length, context), record);
        }

        public static ReadOnlySpan<byte> PartOf(ReadOnlySpan<byte> record, int offset, int length, IMapTaskContext context)
        {
            if (record.Length <= offset) context.Count("records that end before the key");
            int start = Math.Min(offset, record.Length);
            return record.Slice(start, Math.Min(length, record.Length - start));
        }
    }

    // Keeps the header apart from the records. With a length, the key is a part of the record.
    private sealed class ColumnMapper(SortKey[] by, int offset, int length, NumbersAsText? numbers) : IUtf8Mapper
    {
        private readonly ArrayBufferWriter<byte> _key = new(256);
        private string _path = "";

        public void Map(ReadOnlySpan<byte> record, IUtf8MapContext context)
        {
            if (!ReferenceEquals(_path, context.InputPath))
            {
                _path = context.InputPath;
                if (!context.Header.IsEmpty) context.Emit([HeaderKey], context.Header);
            }

            _key.ResetWrittenCount();
            _key.Write((ReadOnlySpan<byte>)[RecordKey]);
            if (length > 0)
                _key.Write(PartMapper.PartOf(record, offset, length, context));
            else
                for (int i = 0; i < by.Length; i++) by[i].Write(record, context, _key, i == 0 ? numbers : null);
            context.Emit(_key.WrittenSpan, record);
        }

        // A file that has a header and no records still contributes its header.
        public void Finish(IUtf8MapContext context)
        {
            if (_path.Length == 0 && !context.Header.IsEmpty) context.Emit([HeaderKey], context.Header);
            numbers?.Report(context);
        }
    }

    // Records that are compared by a part of their bytes need no common columns, so the headers of their files may differ.
    private sealed class Reducer(bool isWhole, bool hasHeader, bool mayDiffer, bool unique) : IUtf8Reducer
    {
        [MethodImpl(MethodImplOptions.AggressiveOptimization)]
        public void Reduce(ReadOnlySpan<byte> key, IUtf8Values values, IUtf8ReduceContext context)
        {
            if (hasHeader && key[0] == HeaderKey)
            {
                WriteHeader(values, context);
                return;
            }

            while (values.MoveNext())
            {
                context.Write(isWhole ? key : default, values.Current);
                if (unique) return;
            }
        }

        private void WriteHeader(IUtf8Values values, IUtf8ReduceContext context)
        {
            List<byte[]> headers = [];
            while (values.MoveNext())
            {
                bool isKnown = false;
                foreach (byte[] header in headers) isKnown |= values.Current.SequenceEqual(header);
                if (isKnown) continue;
                if (headers.Count > 0 && !mayDiffer)
                    throw new FormatException($"the files have different headers, such as \"{System.Text.Encoding.UTF8.GetString(headers[0])}\" and \"{System.Text.Encoding.UTF8.GetString(values.Current)}\"; sort them apart");
                headers.Add(values.Current.ToArray());
                context.Write(default, values.Current);
            }
        }
    }
}
