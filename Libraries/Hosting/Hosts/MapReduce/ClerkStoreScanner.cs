using System.Runtime.CompilerServices;
using System.Text;
using Quorleans.Clerk;
using Quorleans.MapReduce.Tasks;
using Quorleans.Providers.States;

namespace Quorleans.Hosting;

/// <summary>Reads the store for jobs, by the silo's Clerk, page by page. System keys are read only when the prefix names them.</summary>
/// <param name="clerk">The Clerk.</param>
internal sealed class ClerkStoreScanner(IClerk clerk) : IStoreScanner
{
    /// <inheritdoc/>
    public async IAsyncEnumerable<KeyValuePair<ReadOnlyMemory<byte>, ReadOnlyMemory<byte>>> ScanAsync(string prefix, [EnumeratorCancellation] CancellationToken cancellation)
    {
        ScanRequest request = new() { Prefix = Encoding.UTF8.GetBytes(prefix), Limit = 10_000 };
        await foreach (ScanItem item in clerk.ScanAllAsync(request, cancellation).ConfigureAwait(false)) yield return new(item.Key, item.Value);
    }

    /// <inheritdoc/>
    public async IAsyncEnumerable<ReadOnlyMemory<byte>> ReadGrainsAsync(
        IReadOnlyList<string> inputs, [EnumeratorCancellation] CancellationToken cancellation)
    {
        await using StoreCapture snapshot = await clerk.CaptureAsync(cancellation).ConfigureAwait(false);
        RangeReader read = RangeReaders.Of(snapshot.ScanAsync);
        await foreach (ReadOnlyMemory<byte> line in GrainInput.ReadAsync(read, inputs, cancellation).ConfigureAwait(false))
            yield return line;
    }
}
