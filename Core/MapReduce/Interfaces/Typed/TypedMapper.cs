using System.Buffers;

namespace Quorleans.MapReduce;

/// <summary>Lets a typed mapper run on bytes.</summary>
/// <remarks>With <c>isOutput</c> the pairs are the job's output, so they are written as text and not with the codecs.</remarks>
internal sealed class TypedMapper<TInput, TKey, TValue>(
    IMapper<TInput, TKey, TValue> mapper, RecordBinder<TInput> inputs, PairEncoding<TKey, TValue> pairs, bool isOutput)
    : IUtf8Mapper
{
    private readonly ArrayBufferWriter<byte> _key = new(256);
    private readonly ArrayBufferWriter<byte> _value = new(256);
    private readonly UserCalls _calls = new(AsyncVoid.UseAsyncMapper);

    public void Map(ReadOnlySpan<byte> record, IUtf8MapContext context)
    {
        TInput input = inputs.Read(record, context);
        using UserCalls.Call call = _calls.Begin();
        mapper.Map(input, new CallContext(this, context, call.Number));
    }

    public void Finish(IUtf8MapContext context)
    {
        using (UserCalls.Call call = _calls.Begin()) mapper.Finish(new CallContext(this, context, call.Number));
        _calls.Verify(context);
    }

    private void Emit(TKey key, TValue value, IUtf8MapContext context)
    {
        if (isOutput)
        {
            OutputText.Format(key, _key);
            OutputText.Format(value, _value);
        }
        else
        {
            if (pairs.LosesNull(key, value)) context.Count("warning: pairs whose null key or value reaches the reducer as an empty one");
            pairs.WriteKey(key, _key);
            pairs.WriteValue(key, value, _value);
        }

        context.Emit(_key.WrittenSpan, _value.WrittenSpan);
    }

    private sealed class CallContext(TypedMapper<TInput, TKey, TValue> owner, IUtf8MapContext task, long call) : IMapContext<TKey, TValue>
    {
        public JobArguments Arguments => task.Arguments;

        public CancellationToken Cancellation => task.Cancellation;

        public string InputPath => task.InputPath;

        public long Position => task.Position;

        public Row Row => task.Row;

        public ReadOnlySpan<byte> Header => task.Header;

        public ReadOnlySpan<byte> Unescape(ReadOnlySpan<byte> record) => task.Unescape(record);

        public void Emit(TKey key, TValue value)
        {
            lock (owner._calls.Output)
            {
                if (owner._calls.Accepts(call)) owner.Emit(key, value, task);
            }
        }

        public void Count(string counter, long by = 1)
        {
            lock (owner._calls.Output)
            {
                if (owner._calls.Accepts(call)) task.Count(counter, by);
            }
        }

        public void Status(string text) => task.Status(text);
    }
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
