namespace Quorleans.KeyValue.Store;

public sealed partial class KeyValueStateMachine
{
    /// <summary>
    /// Captures the current keys and values, which can then be read while the store changes. Takes as long as <see cref="Capture"/>. Must be called
    /// on the thread that applies entries.
    /// </summary>
    public ItemCapture CaptureItems() => new(_state, DescribeShards(), _limits) { Pin = Pin(isCapture: true) };

    /// <summary>
    /// Adds transactions to a capture of this store, with the versions that the store gives their keys. Must be called on the thread that
    /// applies entries, before the first read of the capture. The call may be repeated.
    /// </summary>
    /// <param name="capture">The capture.</param>
    /// <param name="transactions">Encoded ids of transactions that are committed in the capture of their primary.</param>
    internal CaptureProgress Complete(ItemCapture capture, IReadOnlyList<byte[]> transactions) => capture.Complete(_state, transactions);
}
