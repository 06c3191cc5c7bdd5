namespace Quorleans.KeyValue.Runs;

/// <summary>The entry of a key in a run: an item or a deletion mark.</summary>
/// <param name="IsMark">Whether the key was deleted.</param>
/// <param name="Version">The item's version, or the revision of the deletion.</param>
/// <param name="Expires">Whether the item has an end.</param>
/// <param name="Length">The length of the value.</param>
/// <param name="Value">The value in an array that belongs to the caller; null for a mark or a head.</param>
/// <param name="Hash">The <see cref="ItemHash"/> if only the head was asked for; otherwise null.</param>
internal readonly record struct RunItem(bool IsMark, long Version, bool Expires, int Length, byte[]? Value, UInt128? Hash);
