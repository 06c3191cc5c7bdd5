using System.Runtime.InteropServices;

namespace Quorleans.KeyValue.Store;

/// <summary>The keys that must not be evicted, because a fetch needs them. A collision only holds another key.</summary>
internal sealed class HeldKeys
{
    private readonly Dictionary<ulong, int> _holds = [];

    /// <summary>The hash by which a key is held.</summary>
    public static ulong HashOf(ReadOnlySpan<byte> key) => (ulong)StrongHash.OfItem(key, [], 0);

    /// <summary>Whether a key is held.</summary>
    public bool Contains(ReadOnlySpan<byte> key) => _holds.Count > 0 && _holds.ContainsKey(HashOf(key));

    /// <summary>Adds a hold.</summary>
    public void Hold(ulong hash) => CollectionsMarshal.GetValueRefOrAddDefault(_holds, hash, out _)++;

    /// <summary>Ends a hold.</summary>
    public void Release(ulong hash)
    {
        if (--CollectionsMarshal.GetValueRefOrNullRef(_holds, hash) == 0) _holds.Remove(hash);
    }
}
