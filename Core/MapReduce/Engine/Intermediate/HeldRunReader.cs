using System.Runtime.CompilerServices;
using System.Runtime.Intrinsics.X86;

namespace Quorleans.MapReduce.Engine;

/// <summary>Reads one partition's pairs of a run that is in memory, where they are.</summary>
internal sealed unsafe class HeldRunReader : PairReader
{
    private const int PrefetchAhead = 4;
    private const int CacheLine = 64;
    private readonly HeldRun _held;
    private readonly byte* _start;
    private readonly PairEntry* _end;
    private readonly bool _isLong;
    private PairEntry* _next;
    private byte* _pair;
    private PairForm _form;
    private bool _isOpen;

    /// <exception cref="MapReduceException">The run was released.</exception>
    public HeldRunReader(Run run, int partition)
    {
        _held = run.Held!;
        if (!_held.TryEnter()) throw new MapReduceException(JobFailure.Storage, "the output of a map task is not in memory any more") { Run = run };
        _isOpen = true;
        _start = _held.Start;
        _isLong = _held.HasLongPairs;
        _next = _held.Entries + run.Segments[partition].Offset;
        _end = _next + run.Segments[partition].Pairs;
    }

    public override ReadOnlySpan<byte> Key => new(_pair + _form.KeyStart, _form.KeyLength);

    public override ReadOnlySpan<byte> Value => new(_pair + _form.ValueStart, _form.ValueLength);

    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public override bool MoveNext()
    {
        PairEntry* entry = _next;
        if (entry == _end) return false;
        _next = entry + 1;

        // The pairs are in random order, and each access would wait for memory.
        if (Sse.IsSupported && entry + PrefetchAhead < _end)
        {
            byte* ahead = _start + entry[PrefetchAhead].Place;
            Sse.Prefetch0(ahead);
            Sse.Prefetch0(ahead + CacheLine);
            if (_isLong) Sse.Prefetch0(ahead + (2 * CacheLine));
        }

        byte* pair = _start + entry->Place;
        PairForm form = new(pair);
        SameKey = _pair != null && entry->Prefix == Prefix && form.KeyLength == _form.KeyLength && new ReadOnlySpan<byte>(pair + form.KeyStart, form.KeyLength).SequenceEqual(Key);
        Prefix = entry->Prefix;
        _pair = pair;
        _form = form;
        return true;
    }

    public override void Dispose()
    {
        if (_isOpen) _held.Leave();
        _isOpen = false;
    }
}
