using System.ComponentModel;

namespace Quorleans.MapReduce.Tasks;

/// <summary>Reads the store for jobs whose inputs are keys or grain states.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public interface IStoreScanner
{
    /// <summary>
    /// All keys with a prefix and their values, in the order of the keys. Each shard is read linearizably, not as one snapshot.
    /// </summary>
    /// <param name="prefix">The prefix; empty: all keys.</param>
    /// <param name="cancellation">Cancels the scan.</param>
    IAsyncEnumerable<KeyValuePair<ReadOnlyMemory<byte>, ReadOnlyMemory<byte>>> ScanAsync(string prefix, CancellationToken cancellation);

    /// <summary>
    /// The grain states that inputs name, from one consistent snapshot. Each is a JSON object in a line, with its line feed.
    /// </summary>
    /// <param name="inputs">The inputs, such as <c>grains:cart</c>.</param>
    /// <param name="cancellation">Cancels the reading.</param>
    /// <returns>The lines. Each is valid until the next one is requested.</returns>
    /// <exception cref="FormatException">An input is malformed, or names nothing that is stored.</exception>
    /// <exception cref="NotSupportedException">The implementation does not read grain states.</exception>
    IAsyncEnumerable<ReadOnlyMemory<byte>> ReadGrainsAsync(IReadOnlyList<string> inputs, CancellationToken cancellation) =>
        throw new NotSupportedException($"{GetType().Name} does not read grain states.");
}
