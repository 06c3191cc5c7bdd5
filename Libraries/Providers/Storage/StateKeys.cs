using System.Buffers;
using System.Globalization;
using System.Text;
using Quorleans.KeyValue;
using Quorleans.Providers.Keys;

namespace Quorleans.Providers.Storage;

/// <summary>
/// The store keys of grain states: <c>$grains/{SERVICE/TYPE/KEY}/NAME</c>. The tag is the whole grain id. So all states of a grain, and all parts of a large
/// state, are in one shard and can change in one transaction.
/// </summary>
internal sealed class StateKeys
{
    private const int KeptBytes = 4096;
    [ThreadStatic] private static ArrayBufferWriter<byte>? _buffer;
    private readonly byte[] _beginning;

    /// <summary>Prepares the keys of a service.</summary>
    /// <param name="serviceId">The service's id: states outlive the cluster, so its id is no part of the key.</param>
    /// <param name="keyPrefix">Separates providers that must not share states; empty for none.</param>
    public StateKeys(string serviceId, string keyPrefix)
    {
        ArrayBufferWriter<byte> key = new();
        key.Write(KeyFamilies.States.Prefix);
        if (keyPrefix.Length > 0)
        {
            key.Write(KeyText.Escape(keyPrefix));
            key.Write("/"u8);
        }

        key.Write("{"u8);
        key.Write(KeyText.Escape(serviceId));
        key.Write("/"u8);
        _beginning = key.WrittenSpan.ToArray();
    }

    /// <summary>The beginning of all keys of the service.</summary>
    public ReadOnlyMemory<byte> ServicePrefix => _beginning;

    /// <summary>The keys of one state.</summary>
    /// <param name="grain">The grain.</param>
    /// <param name="stateName">The state's name within the grain.</param>
    public StateKey Of(GrainId grain, string stateName)
    {
        ArrayBufferWriter<byte> key = _buffer is { Capacity: <= KeptBytes } kept ? kept : _buffer = new(256);
        key.ResetWrittenCount();
        key.Write(_beginning);
        KeyText.Append(key, grain.Type.AsSpan());
        key.Write("/"u8);
        KeyText.Append(key, grain.Key.AsSpan());
        int grainEnd = key.WrittenCount;
        key.Write("}/"u8);
        KeyText.Append(key, Encoding.UTF8.GetBytes(stateName));
        ReadOnlySpan<byte> full = key.WrittenSpan;
        ReadOnlySpan<byte> id = full[_beginning.Length..grainEnd], name = full[(grainEnd + 2)..];
        if (id.Length <= KeyText.MaxPlainBytes && name.Length <= KeyText.MaxPlainBytes) return new StateKey(full.ToArray(), null);
        return new StateKey([.. _beginning, .. KeyText.Shorten(id), .. "}/"u8, .. KeyText.Shorten(name)], full.ToArray());
    }
}

/// <summary>The store keys of one state.</summary>
/// <param name="Record">The key of the state's record.</param>
/// <param name="Identity">The key as it would be without hashes, which the record repeats; null when <paramref name="Record"/> has none.</param>
internal sealed record StateKey(byte[] Record, byte[]? Identity)
{
    /// <summary>The key of the list of writes that may have left parts.</summary>
    public byte[] PartList => [.. Record, .. "/parts"u8];

    /// <summary>The key of the marks of handled events, and the beginning of the keys of each stream's ranges.</summary>
    public byte[] Inbox => [.. KeyFamilies.Inboxes.Prefix, .. Record.AsSpan(KeyFamilies.States.Prefix.Length)];

    /// <summary>The grain's hash tag with its braces. A key with it is in the state's shard.</summary>
    public byte[] Tag => Record[Record.AsSpan().IndexOf((byte)'{')..(Record.AsSpan().IndexOf((byte)'}') + 1)];

    /// <summary>The key of one part of a large state.</summary>
    /// <param name="write">The write that made it.</param>
    /// <param name="number">Its number, from 0.</param>
    public byte[] Part(WriteId write, int number) =>
        [.. Record, .. Encoding.ASCII.GetBytes(string.Create(CultureInfo.InvariantCulture, $"/parts/{write}/{number:X4}"))];

    /// <inheritdoc/>
    public override string ToString() => Encoding.ASCII.GetString(Record);
}
