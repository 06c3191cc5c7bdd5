using System.ComponentModel;
using System.Globalization;

namespace Quorleans.KeyValue;

/// <summary>
/// The remaining lifetimes of keys, as captures and backups contain them: before the items of a shard, each as an item whose key is <see cref="Prefix"/> and the key, and whose value is the number of milliseconds.
/// An older program restores them as keys of the product, which no application sees.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class TimesToLive
{
    private readonly Dictionary<string, long> _times = new(StringComparer.Ordinal);

    /// <summary>The first bytes of such an item's key.</summary>
    public static ReadOnlySpan<byte> Prefix => KeyFamilies.Lifetimes.Prefix;

    /// <summary>Takes an item if it is the lifetime of a key.</summary>
    /// <param name="key">The item's key.</param>
    /// <param name="value">Its value.</param>
    /// <returns>False for every other item.</returns>
    public bool TryTake(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        if (!key.StartsWith(Prefix) || !long.TryParse(value, NumberStyles.None, CultureInfo.InvariantCulture, out long milliseconds)) return false;
        _times[Convert.ToHexString(key[Prefix.Length..])] = Math.Clamp(milliseconds, 1, OperationTable.MaxTimeToLiveMs);
        return true;
    }

    /// <summary>The remaining lifetime of a key in milliseconds; null if it does not expire.</summary>
    /// <param name="key">The key.</param>
    public long? Take(ReadOnlySpan<byte> key) => _times.Count > 0 && _times.Remove(Convert.ToHexString(key), out long milliseconds) ? milliseconds : null;
}
