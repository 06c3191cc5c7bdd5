using System.Buffers;
using System.Collections;

namespace Quorleans.MapReduce;

/// <summary>Lets a typed reducer run on bytes.</summary>
internal sealed class TypedReducer<TKey, TValue>(IReducer<TKey, TValue> reducer, PairEncoding<TKey, TValue> pairs)
    : IKeyText, IUtf8Reducer, IReduceContext
{
    private readonly ArrayBufferWriter<byte> _key = new(256);
    private readonly ArrayBufferWriter<byte> _value = new(256);
    private IUtf8ReduceContext? _context;

    public JobArguments Arguments => _context!.Arguments;

    public CancellationToken Cancellation => _context!.Cancellation;

    public ReadOnlySpan<byte> TextOf(ReadOnlySpan<byte> key) => pairs.TextOf(key);

    public void Reduce(ReadOnlySpan<byte> key, IUtf8Values bytes, IUtf8ReduceContext context)
    {
        _context = context;
        using TypedValues<TValue> group = pairs.Open(key, bytes, out TKey typed);
        reducer.Reduce(typed, group, this);
    }

    public void Finish(IUtf8ReduceContext context)
    {
        _context = context;
        reducer.Finish(this);
    }

    public void Write<TOutputKey, TOutputValue>(TOutputKey key, TOutputValue value)
    {
        OutputText.Format(key, _key);
        OutputText.Format(value, _value);
        _context!.Write(_key.WrittenSpan, _value.WrittenSpan);
    }

    public void Count(string counter, long by = 1) => _context!.Count(counter, by);

    public void Status(string text) => _context!.Status(text);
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
        if (_begun) throw new InvalidOperationException("a key's values are streamed and can be read only once; copy the values that are needed again");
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
