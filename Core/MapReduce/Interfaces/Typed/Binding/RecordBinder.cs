namespace Quorleans.MapReduce;

/// <summary>Creates a typed record of a task's current one. An instance serves one task.</summary>
internal abstract class RecordBinder<T>
{
    public abstract T Read(ReadOnlySpan<byte> record, IMapTaskContext context);

    /// <summary>Chooses the binder for a type, and returns its factory.</summary>
    /// <exception cref="NotSupportedException">Records cannot have the type.</exception>
    public static Func<RecordBinder<T>> Choose(ICodec<T>? codec)
    {
        Type type = typeof(T);
        if (type == typeof(string) || type == typeof(byte[])) codec ??= Codecs.For<T>();
        if (codec is not null) return () => new CodecBinder<T>(codec);
        if (type == typeof(Row)) return static () => (RecordBinder<T>)(object)new RowBinder();
        if (FieldParsers.IsScalar(Nullable.GetUnderlyingType(type) ?? type)) return static () => new ScalarBinder<T>();
        if (JsonFields.IsDocument(type)) return static () => new JsonBinder<T>();
        RecordShape shape = new(type, isNested: false);
        return () => new ObjectBinder<T>(shape);
    }
}

/// <summary>A context of the engine. It knows the format that is in effect, which <c>--format</c> may have replaced.</summary>
internal interface IRecordSource
{
    IRecordFormat Format { get; }
}

internal sealed class CodecBinder<T>(ICodec<T> codec) : RecordBinder<T>
{
    public override T Read(ReadOnlySpan<byte> record, IMapTaskContext context) => codec.Read(record);
}

internal sealed class RowBinder : RecordBinder<Row>
{
    public override Row Read(ReadOnlySpan<byte> record, IMapTaskContext context) => context.Row;
}

internal sealed class JsonBinder<T> : RecordBinder<T>
{
    public override T Read(ReadOnlySpan<byte> record, IMapTaskContext context) =>
        (T)(JsonFields.Read(record, typeof(T), JsonFields.Options, context) ?? throw new FormatException("the record is null"));
}

internal sealed class ObjectBinder<T>(RecordShape shape) : RecordBinder<T>
{
    private ColumnMap? _columns;

    public override T Read(ReadOnlySpan<byte> record, IMapTaskContext context)
    {
        Row row = context.Row;
        _columns = shape.ColumnsOf(row, _columns);
        return (T)shape.Read(row, _columns, context);
    }
}
