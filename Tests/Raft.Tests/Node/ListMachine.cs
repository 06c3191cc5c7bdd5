using System.Buffers.Binary;

namespace Quorleans.Raft.Tests.Node;

/// <summary>A state machine that records the applied entries, to detect losses, repetitions and a wrong order.</summary>
internal sealed class ListMachine : IStateMachine
{
    /// <summary>The only byte of a command that frees space.</summary>
    internal const byte Deletion = 250;

    private List<byte[]> _items = [];

    internal int Count
    {
        get
        {
            lock (this) return _items.Count;
        }
    }

    internal List<byte[]> Items
    {
        get
        {
            lock (this) return [.. _items];
        }
    }

    /// <summary>Whether a <see cref="Deletion"/> removes all earlier items. Otherwise it frees nothing.</summary>
    internal bool DeletesAll { get; set; }

    public ReadOnlyMemory<byte> Apply(in LogEntry entry, bool wantResult)
    {
        lock (this)
        {
            if (DeletesAll && FreesSpace(entry.Payload)) _items.Clear();
            if (!IsOverwrite(entry.Payload)) _items.Add(entry.Payload.ToArray());
        }

        return BitConverter.GetBytes(_items.Count);
    }

    public ReadOnlyMemory<byte> Query(ReadOnlyMemory<byte> request) => BitConverter.GetBytes(_items.Count);

    public string? Validate(ReadOnlyMemory<byte> payload, bool isQuery) => payload.Length > 1_000_000 ? "too long" : null;

    public bool FreesSpace(ReadOnlyMemory<byte> payload) => payload.Span is [Deletion];

    public long MemoryBytes => Items.Sum(static item => (long)item.Length);

    public MemoryGrowth GrowthOf(ReadOnlyMemory<byte> payload) => new(FreesSpace(payload) || IsOverwrite(payload) ? 0 : payload.Length);

    public long GrowthOfLog(IReadOnlyList<LogEntry> entries) => entries.Sum(entry => GrowthOf(entry.Payload).Bytes);

    /// <summary>A command that leaves the state as large as it is.</summary>
    internal static byte[] Overwrite(int bytes) => [.. "overwrite"u8, .. new byte[bytes]];

    private static bool IsOverwrite(ReadOnlyMemory<byte> payload) => payload.Span.StartsWith("overwrite"u8);

    public ISnapshotView Capture() => new View(Items);

    /// <summary>The next calls of <see cref="Load"/> end with these exceptions.</summary>
    internal Queue<Exception> FailingLoads { get; } = new();

    public object Load(Stream source, CancellationToken cancellationToken)
    {
        if (FailingLoads.TryDequeue(out Exception? failure)) throw failure;
        List<byte[]> items = [];
        byte[] head = new byte[4];
        while (source.ReadAtLeast(head, 4, throwOnEndOfStream: false) == 4)
        {
            byte[] item = new byte[BinaryPrimitives.ReadInt32LittleEndian(head)];
            source.ReadExactly(item);
            items.Add(item);
        }

        return items;
    }

    public void Install(object loaded)
    {
        lock (this) _items = (List<byte[]>)loaded;
    }

    private sealed class View(List<byte[]> items) : ISnapshotView
    {
        public void WriteTo(Stream destination, CancellationToken cancellationToken)
        {
            byte[] head = new byte[4];
            foreach (byte[] item in items)
            {
                BinaryPrimitives.WriteInt32LittleEndian(head, item.Length);
                destination.Write(head);
                destination.Write(item);
            }
        }

        public void Dispose() { }
    }
}
