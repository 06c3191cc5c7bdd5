using System.Buffers;
using System.Text;
using Quorleans.Providers.Keys;

namespace Quorleans.Providers.Reminders;

/// <summary>The store keys of reminders: <c>$reminders/{SERVICE/HASH}/TYPE/KEY/NAME</c>, with the grain's hash as 8 hexadecimal digits.</summary>
/// <remarks>
/// The tag ends with the hash. So the reminders of one grain are in one shard, and those of different grains spread over all shards. A range of hashes is still
/// one range of keys.
/// </remarks>
internal sealed class ReminderKeys
{
    private readonly byte[] _beginning;

    /// <summary>Prepares the keys of a service.</summary>
    /// <param name="serviceId">The service's id.</param>
    /// <param name="keyPrefix">Separates tables that must not share reminders; empty for none.</param>
    public ReminderKeys(string serviceId, string keyPrefix) =>
        _beginning = [.. "$reminders/"u8, .. keyPrefix.Length > 0 ? [.. KeyText.Escape(keyPrefix), .. "/"u8] : Array.Empty<byte>(), .. "{"u8, .. KeyText.Escape(serviceId), .. "/"u8];

    /// <summary>The beginning of all keys of the service.</summary>
    public ReadOnlyMemory<byte> All => _beginning;

    /// <summary>The beginning of the keys of a grain's reminders.</summary>
    /// <param name="grain">The grain.</param>
    public byte[] OfGrain(GrainId grain)
    {
        ArrayBufferWriter<byte> id = new(128);
        KeyText.Append(id, grain.Type.AsSpan());
        id.Write("/"u8);
        KeyText.Append(id, grain.Key.AsSpan());
        return [.. OfHash(grain.GetUniformHashCode()), .. "}/"u8, .. KeyText.Shorten(id.WrittenSpan), .. "/"u8];
    }

    /// <summary>The key of a reminder.</summary>
    /// <param name="grain">The grain.</param>
    /// <param name="name">The reminder's name.</param>
    public byte[] Of(GrainId grain, string name) => [.. OfGrain(grain), .. KeyText.Escape(name)];

    /// <summary>The first key that a grain with this hash may have.</summary>
    /// <param name="hash">The hash.</param>
    public byte[] First(uint hash) => OfHash(hash);

    /// <summary>A key after all keys of grains with this hash.</summary>
    /// <param name="hash">The hash.</param>
    public byte[] Behind(uint hash) => [.. OfHash(hash), (byte)'~'];

    /// <summary>A key for messages.</summary>
    /// <param name="key">The key.</param>
    public static string ToText(ReadOnlySpan<byte> key) => Encoding.ASCII.GetString(key);

    private byte[] OfHash(uint hash)
    {
        byte[] key = [.. _beginning, .. "00000000"u8];
        KeyText.WriteHex(key.AsSpan(_beginning.Length), (byte)(hash >> 24), (byte)(hash >> 16), (byte)(hash >> 8), (byte)hash);
        return key;
    }
}
