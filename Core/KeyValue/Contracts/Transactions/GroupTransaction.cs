namespace Quorleans.KeyValue;

/// <summary>
/// The bytes of <see cref="OperationKind.GroupTransaction"/>: <c>bytes ((u step  bytes route)*)  transaction</c>. Each
/// <see cref="QueueRoute"/> belongs to a put of the first list, and the steps' numbers rise.
/// </summary>
/// <remarks>
/// The operation's key selects the home shard, whose session keeps the result. The result is that of a transaction, or
/// <see cref="OperationStatus.NotFound"/> if the group declines. The session keeps that answer, too, so no late copy is executed after the
/// client has begun a two-phase commit instead.
/// </remarks>
internal static class GroupTransaction
{
    /// <summary>The version of a declined transaction if a key is locked.</summary>
    public const long Locked = 1;

    /// <summary>The version of a declined transaction if a shard moves or is in another group, less the shard's number.</summary>
    public const long Unavailable = 2;

    /// <summary>Whether the format of a payload allows such an operation.</summary>
    public static bool MayBeIn(ReadOnlySpan<byte> payload) => payload is [KeyValueCodec.WriteBatch, >= KeyValueCodec.GroupVersion, ..];

    /// <summary>Encodes a transaction with the routes of its first list.</summary>
    public static byte[] Encode(ReadOnlySpan<byte> body, ReadOnlySpan<TransactionStep> then)
    {
        int length = 0;
        for (int i = 0; i < then.Length; i++)
            if (then[i].Route is { } route) length += SizeOf(i) + SizeOf(route.Length) + route.Length;
        PayloadWriter writer = new(SizeOf(length) + length);
        writer.Varint((long)length);
        for (int i = 0; i < then.Length; i++)
        {
            if (then[i].Route is not { } route) continue;
            writer.Varint((long)i);
            writer.Bytes(route);
        }

        return [.. writer.Written, .. body];

        static int SizeOf(int number) => PayloadWriter.VarintSize((ulong)number);
    }

    /// <summary>The transaction; empty if the bytes end before it.</summary>
    public static ReadOnlySpan<byte> BodyOf(ReadOnlySpan<byte> value)
    {
        PayloadReader reader = new(value);
        reader.Bytes();
        return reader.Raw(reader.Remaining);
    }
}

/// <summary>Reads the steps of a <see cref="GroupTransaction"/> that have routes. Its transaction must be well-formed.</summary>
internal ref struct RoutedSteps
{
    private PayloadReader _routes;
    private TransactionReader _steps;
    private readonly int _count;

    public RoutedSteps(ReadOnlySpan<byte> value)
    {
        _routes = new PayloadReader(new PayloadReader(value).Bytes());
        _steps = new TransactionReader(GroupTransaction.BodyOf(value));
        _count = _routes.AtEnd ? 0 : _steps.SkipTo(1);
        Index = -1;
    }

    /// <summary>The step's position in the first list.</summary>
    public int Index { get; private set; }

    public OperationView Step { get; private set; }

    public QueueRoute Route { get; private set; }

    public bool IsMalformed { get; private set; }

    public bool MoveNext()
    {
        if (_routes.AtEnd) return false;
        long index = _routes.Varint();
        Route = new QueueRoute(_routes.Bytes());
        IsMalformed = _routes.Failed || index <= Index || index >= _count;
        for (; !IsMalformed && Index < index; Index++)
        {
            _steps.ReadStep(out OperationView step);
            Step = step;
        }

        return !IsMalformed;
    }
}
