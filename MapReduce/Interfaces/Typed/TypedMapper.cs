using System.Buffers;

namespace Quorleans.MapReduce;

/// <summary>Lets a typed mapper run on bytes.</summary>
/// <remarks>With <c>isOutput</c> the pairs are the job's output, so they are written as text and not with the codecs.</remarks>
internal sealed class TypedMapper<TInput, TKey, TValue>(
    IMapper<TInput, TKey, TValue> mapper, RecordBinder<TInput> inputs, PairEncoding<TKey, TValue> pairs, bool isOutput)
    : IUtf8Mapper, IMapContext<TKey, TValue>
{
    private readonly ArrayBufferWriter<byte> _key = new(256);
    private readonly ArrayBufferWriter<byte> _value = new(256);
    private IUtf8MapContext? _context;

    public JobArguments Arguments => _context!.Arguments;

    public CancellationToken Cancellation => _context!.Cancellation;

    public string InputPath => _context!.InputPath;

    public long Position => _context!.Position;

    public Row Row => _context!.Row;

    public ReadOnlySpan<byte> Header => _context!.Header;

    public ReadOnlySpan<byte> Unescape(ReadOnlySpan<byte> record) => _context!.Unescape(record);

    public void Map(ReadOnlySpan<byte> record, IUtf8MapContext context)
    {
        _context = context;
        mapper.Map(inputs.Read(record, context), this);
    }

    public void Finish(IUtf8MapContext context)
    {
        _context = context;
        mapper.Finish(this);
    }

    public void Emit(TKey key, TValue value)
    {
        if (isOutput)
        {
            OutputText.Format(key, _key);
            OutputText.Format(value, _value);
        }
        else
        {
            if (pairs.LosesNull(key, value)) Count("warning: pairs whose null key or value reaches the reducer as an empty one");
            pairs.WriteKey(key, _key);
            pairs.WriteValue(key, value, _value);
        }

        _context!.Emit(_key.WrittenSpan, _value.WrittenSpan);
    }

    public void Count(string counter, long by = 1) => _context!.Count(counter, by);

    public void Status(string text) => _context!.Status(text);
}

/// <summary>Waits on the task's thread for a mapper that is asynchronous; tasks have threads of their own.</summary>
internal sealed class WaitingMapper<TInput, TKey, TValue>(IAsyncMapper<TInput, TKey, TValue> mapper) : IMapper<TInput, TKey, TValue>
{
    public void Map(TInput record, IMapContext<TKey, TValue> context) => Wait(mapper.MapAsync(record, context));

    public void Finish(IMapContext<TKey, TValue> context) => Wait(mapper.FinishAsync(context));

    private static void Wait(ValueTask task)
    {
        if (task.IsCompleted) task.GetAwaiter().GetResult();
        else task.AsTask().GetAwaiter().GetResult();
    }
}
