using System.Runtime.InteropServices;

namespace Quorleans.MapReduce.Engine;

/// <summary>For mappers that emit numbers: they are combined in a table.</summary>
internal sealed class AggregatingMapContext<TCombiner> : MapContext, IAggregatingContext
    where TCombiner : struct, ICombiner<long>
{
    private readonly IAggregatingMapper _mapper;
    private readonly AggregationTable<TCombiner> _table;

    public AggregatingMapContext(MapSettings settings, WorkFiles files, Action<string> status, CancellationToken cancellation)
        : base(settings, files, status, cancellation)
    {
        _mapper = settings.Definition.Aggregation!.Mapper();
        _table = new AggregationTable<TCombiner>(settings.Partitions, settings.MemoryBytes, settings.Partitioner, settings.Definition.KeyOrder, ArenaPool.Shared);
    }

    public override void Map(ReadOnlySpan<byte> record) => _mapper.Map(record, this);

    public override void FinishMapper() => _mapper.Finish(this);

    public void Emit(ReadOnlySpan<byte> key, long value)
    {
        if (Holds) Held.Add(key, MemoryMarshal.AsBytes(new ReadOnlySpan<long>(in value)));
        else Add(key, value);
    }

    public void EmitWords(ReadOnlySpan<byte> text, long value)
    {
        if (Holds)
        {
            foreach (ReadOnlySpan<byte> word in new LetterTokens(text)) Held.Add(word, MemoryMarshal.AsBytes(new ReadOnlySpan<long>(in value)));
            return;
        }

        while (true)
        {
            text = text[_table.AddWords(text, value, out int words)..];
            Pairs += words;
            if (text.IsEmpty) return;
            AddRun(_table.WriteRun);
        }
    }

    public override void Finish()
    {
        if (Pairs > 0) AddRun(_table.WriteRun);
    }

    public override void Dispose() => _table.Dispose();

    protected override void AddHeld(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value) => Add(key, MemoryMarshal.Read<long>(value));

    private void Add(ReadOnlySpan<byte> key, long value)
    {
        if (!_table.TryAdd(key, value))
        {
            AddRun(_table.WriteRun);
            _table.TryAdd(key, value);
        }

        Pairs++;
    }
}
