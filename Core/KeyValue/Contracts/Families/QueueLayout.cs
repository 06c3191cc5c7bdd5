namespace Quorleans.KeyValue;

/// <summary>The names below a queue's prefix that both producers and the store write. They decide replicated state.</summary>
internal static class QueueLayout
{
    public static ReadOnlySpan<byte> Tail => "head/tail"u8;

    public static ReadOnlySpan<byte> State => "head/state"u8;

    public static ReadOnlySpan<byte> Events => "head/events"u8;

    public static ReadOnlySpan<byte> Bytes => "head/bytes"u8;

    public static ReadOnlySpan<byte> Records => "r/"u8;

    public static ReadOnlySpan<byte> Index => "s/"u8;

    /// <summary>The value of <see cref="State"/> unless a restore is running.</summary>
    public static ReadOnlySpan<byte> Open => "open"u8;
}
