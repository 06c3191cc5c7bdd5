using System.Buffers.Binary;
using System.Runtime.CompilerServices;
using System.Security.Cryptography;
using System.Text.Json;
using Quorleans.Hosting;
using Quorleans.KeyValue;

namespace Quorleans.Client.Backup;

/// <summary>Reads a backup and checks each block before it returns its items. See <see cref="BackupFormat"/>.</summary>
/// <param name="source">The backup.</param>
/// <param name="name">The name for error messages.</param>
internal sealed class BackupReader(Stream source, string name)
{
    // An item is at most 16 MiB, and a block ends with the item that fills it.
    private const int LargestBlock = 32 << 20;

    /// <summary>The number of bytes read.</summary>
    public long Position { get; private set; }

    /// <summary>The backup's summary; null until the end has been read.</summary>
    public BackupSummary? Summary { get; private set; }

    /// <summary>Reads all items.</summary>
    /// <param name="cancellationToken">Gives up.</param>
    /// <exception cref="ClientException">It is not a backup, damaged, cut off, or of a newer format.</exception>
    public async IAsyncEnumerable<KeyValuePair<ReadOnlyMemory<byte>, ReadOnlyMemory<byte>>> ReadAsync([EnumeratorCancellation] CancellationToken cancellationToken)
    {
        using IncrementalHash hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        ContentDigest digest = new();
        byte[] magic = await TakeAsync(hash, BackupFormat.Magic.Length, cancellationToken);
        if (!magic.AsSpan().SequenceEqual(BackupFormat.Magic))
            throw new ClientException(magic.AsSpan().StartsWith(BackupFormat.Magic[..^1]) ? $"{name} is a backup of a newer format; upgrade this program" : $"{name} is not a Quorleans backup");
        while (true)
        {
            byte[] header = await TakeAsync(hash, BackupFormat.HeaderBytes, cancellationToken);
            int length = BinaryPrimitives.ReadInt32LittleEndian(header.AsSpan(1));
            if (length is < 0 or > LargestBlock) throw Damaged();
            byte[] payload = await TakeAsync(hash, length, cancellationToken), expected = hash.GetCurrentHash();
            byte[] written = await TakeAsync(hash, expected.Length, cancellationToken);
            if (!written.AsSpan().SequenceEqual(expected)) throw Damaged();
            if (header[0] == BackupFormat.End)
            {
                Summary = JsonSerializer.Deserialize<BackupSummary>(payload, BackupFormat.Json);
                if (Summary != new BackupSummary(digest.Keys, digest.Bytes, digest.ToString())) throw Damaged();
                yield break;
            }

            if (header[0] != BackupFormat.Items) throw new ClientException($"{name} has a section of a newer format; upgrade this program");
            for (int at = 0; at < payload.Length;)
            {
                (ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value) = Item(payload, ref at);
                digest.Add(key.Span, value.Span);
                yield return new(key, value);
            }
        }
    }

    private (ReadOnlyMemory<byte> Key, ReadOnlyMemory<byte> Value) Item(byte[] payload, ref int at)
    {
        PayloadReader reader = new(payload.AsSpan(at));
        int key = reader.Bytes().Length, keyEnd = at + reader.Position;
        int value = reader.Bytes().Length;
        at += reader.Position;
        return reader.Failed ? throw Damaged() : (payload.AsMemory(keyEnd - key, key), payload.AsMemory(at - value, value));
    }

    private async Task<byte[]> TakeAsync(IncrementalHash hash, int count, CancellationToken cancellationToken)
    {
        byte[] bytes = new byte[count];
        int read = await source.ReadAtLeastAsync(bytes, count, throwOnEndOfStream: false, cancellationToken);
        if (read < count) throw new ClientException(Position == 0 ? $"{name} is not a Quorleans backup" : $"{name} ends after {Position + read} bytes, in the middle of the backup; it was cut off");
        hash.AppendData(bytes);
        Position += count;
        return bytes;
    }

    private ClientException Damaged() => new($"{name} is damaged near byte {Position}; use another copy");
}
