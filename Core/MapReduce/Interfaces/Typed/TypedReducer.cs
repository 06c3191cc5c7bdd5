using System.Buffers;
using System.Collections;

namespace Quorleans.MapReduce;

/// <summary>Lets a typed reducer run on bytes.</summary>
internal sealed class TypedReducer<TKey, TValue>(IReducer<TKey, TValue> reducer, PairEncoding<TKey, TValue> pairs)
    : IKeyText, IUtf8Reducer
{
    private readonly ArrayBufferWriter<byte> _key = new(256);
    private readonly ArrayBufferWriter<byte> _value = new(256);
    private readonly UserCalls _calls = new(AsyncVoid.Block);

    public ReadOnlySpan<byte> TextOf(ReadOnlySpan<byte> key) => pairs.TextOf(key);

    public void Reduce(ReadOnlySpan<byte> key, IUtf8Values bytes, IUtf8ReduceContext context)
    {
        using TypedValues<TValue> group = pairs.Open(key, bytes, out TKey typed);
        using UserCalls.Call call = _calls.Begin();
        reducer.Reduce(typed, group, new CallContext(this, context, call.Number));
    }

    public void Finish(IUtf8ReduceContext context)
    {
        using (UserCalls.Call call = _calls.Begin()) reducer.Finish(new CallContext(this, context, call.Number));
        _calls.Verify(context);
    }

    private void Write<TOutputKey, TOutputValue>(TOutputKey key, TOutputValue value, IUtf8ReduceContext context)
    {
        OutputText.Format(key, _key);
        OutputText.Format(value, _value);
        context.Write(_key.WrittenSpan, _value.WrittenSpan);
    }

    private sealed class CallContext(TypedReducer<TKey, TValue> owner, IUtf8ReduceContext task, long call) : IReduceContext
    {
        public JobArguments Arguments => task.Arguments;

        public CancellationToken Cancellation => task.Cancellation;

        public void Write<TOutputKey, TOutputValue>(TOutputKey key, TOutputValue value)
        {
            lock (owner._calls.Output)
            {
                if (owner._calls.Accepts(call)) owner.Write(key, value, task);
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

/// <summary>Lets a typed combiner run on bytes.</summary>
internal sealed class TypedCombiner<TKey, TValue>(ICombiner<TKey, TValue> combiner, PairEncoding<TKey, TValue> pairs)
    : IKeyText, IUtf8Combiner
{
    private readonly ArrayBufferWriter<byte> _value = new(256);

    public ReadOnlySpan<byte> TextOf(ReadOnlySpan<byte> key) => pairs.TextOf(key);

    public void Combine(ReadOnlySpan<byte> key, IUtf8Values bytes, IUtf8CombineOutput output)
    {
        using TypedValues<TValue> group = pairs.Open(key, bytes, out TKey typed);
        pairs.WriteValue(typed, combiner.Combine(typed, group), _value);
        output.Emit(_value.WrittenSpan);
    }
}

/// <summary>A group's values. They are not kept, so they can be read only once.</summary>
/// <param name="hasKeys">Whether each value begins with its key. The caller has then moved to the first value, to read that key.</param>
internal sealed class TypedValues<TValue>(IUtf8Values bytes, ICodec<TValue> values, bool hasKeys) : IEnumerable<TValue>, IEnumerator<TValue>
{
    private readonly bool _hasKeys = hasKeys;
    private bool _isAhead = hasKeys;
    private bool _begun;
    private bool _over;

    public TValue Current { get; private set; } = default!;

    object? IEnumerator.Current => Current;

    public IEnumerator<TValue> GetEnumerator()
    {
        if (_begun)
            throw new InvalidOperationException(
                "a key's values are streamed and can be read only once; copy the values that are needed again");
        _begun = true;
        return this;
    }

    IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();

    public bool MoveNext()
    {
        if (_over) return false;
        if (!_isAhead && !bytes.MoveNext()) return false;
        _isAhead = false;
        ReadOnlySpan<byte> value = bytes.Current;
        Current = values.Read(_hasKeys ? value[PairCodec.EndOfFirst(value)..] : value);
        return true;
    }

    public void Reset() => throw new NotSupportedException();

    public void Dispose() => _over = true;
}
