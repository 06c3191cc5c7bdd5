namespace Quorleans.MapReduce;

/// <summary>Reads a record that is one value, such as a line with a number.</summary>
internal sealed class ScalarBinder<T> : RecordBinder<T>
{
    private const string LongerThanNumber =
        "warning: records whose first 8 bytes were read as a binary number; for text, use --format lines";
    private readonly FieldParser _parse = FieldParsers.For(Nullable.GetUnderlyingType(typeof(T)) ?? typeof(T))!;
    private readonly ICodec<T>? _binary = Codecs.FindPlain<T>();

    public override T Read(ReadOnlySpan<byte> record, IMapTaskContext context)
    {
        IRecordFormat format = (context as IRecordSource)?.Format ?? RecordFormats.Lines;
        if (format.Content != InputContent.Text && _binary is not null)
        {
            if (record.Length > sizeof(long)) context.Count(LongerThanNumber);
            return _binary.Read(record);
        }

        return format switch
        {
            JsonFormat => (T)JsonFields.Read(record, typeof(T), JsonFields.Options, context)!,
            CsvFormat => Parse(OnlyField(context.Row), context),
            _ => Parse(record, context),
        };
    }

    private static ReadOnlySpan<byte> OnlyField(Row row) => row.Count == 1
        ? row.Utf8(0)
        : throw new FormatException($"the row has {row.Count} fields, but the job reads one {TypeFacts.Name(typeof(T))}; declare a record");

    private T Parse(ReadOnlySpan<byte> text, ITaskContext context)
    {
        if (FieldParsers.IsEmpty(text, typeof(T)))
        {
            if (default(T) is null) return default!;
            throw new FormatException($"the record is no {TypeFacts.Name(typeof(T))}: it is empty; make the input type nullable");
        }

        try
        {
            return (T)_parse(text, context)!;
        }
        catch (Exception e) when (FieldParsers.IsRefusal(e))
        {
            throw new FormatException($"the record is no {TypeFacts.Name(typeof(T))}: {FieldParsers.Quote(text)}", e);
        }
    }
}
