using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text.Json;
using Quorleans.KeyValue;

namespace Quorleans.Hosting;

/// <summary>The summary at the end of a backup.</summary>
/// <param name="Keys">The number of keys.</param>
/// <param name="Bytes">The bytes of keys and values.</param>
/// <param name="Digest">Their <see cref="ContentDigest"/>.</param>
internal sealed record BackupSummary(long Keys, long Bytes, string Digest);

/// <summary>
/// The format of backups, version 1:
/// <code>
/// backup = "QBACKUP1"  block*
/// block  = kind(1 byte)  length(4 bytes, little-endian)  payload  hash(32 bytes)
/// kind   = 1: items, (bytes key  bytes value)* as in KeyValueCodec    2: the end, a BackupSummary as JSON
/// </code>
/// The hash is SHA-256 over everything before it. So each block is checked before it is used, and a truncated file has no end.
/// </summary>
internal static class BackupFormat
{
    public const byte Items = 1, End = 2;

    /// <summary>The length of a block's payload after which the next one begins. The last item may exceed it.</summary>
    public const int BlockBytes = 1 << 20;

    public const int HeaderBytes = 1 + sizeof(int);

    public static ReadOnlySpan<byte> Magic => "QBACKUP1"u8;

    public static readonly JsonSerializerOptions Json = OwnJson.Web;
}

/// <summary>Writes a backup.</summary>
internal sealed class BackupWriter : IDisposable
{
    private readonly IncrementalHash _hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
    private readonly PayloadWriter _items = new(BackupFormat.BlockBytes + 4096);
    private readonly Stream _target;
    private bool _hasBegun;

    /// <param name="target">The target stream, which is not closed.</param>
    public BackupWriter(Stream target) => _target = target;

    /// <summary>The summary of the content.</summary>
    public ContentDigest Digest { get; } = new();

    /// <summary>Adds an item.</summary>
    public async Task AddAsync(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value, CancellationToken cancellationToken)
    {
        Digest.Add(key.Span, value.Span);
        _items.Bytes(key.Span);
        _items.Bytes(value.Span);
        if (_items.Length >= BackupFormat.BlockBytes) await FlushAsync(cancellationToken);
    }

    /// <summary>Writes the end.</summary>
    public async Task<BackupSummary> FinishAsync(CancellationToken cancellationToken)
    {
        await FlushAsync(cancellationToken);
        BackupSummary summary = new(Digest.Keys, Digest.Bytes, Digest.ToString());
        await WriteAsync(BackupFormat.End, JsonSerializer.SerializeToUtf8Bytes(summary, BackupFormat.Json), cancellationToken);
        await _target.FlushAsync(cancellationToken);
        return summary;
    }

    /// <inheritdoc/>
    public void Dispose() => _hash.Dispose();

    private async Task FlushAsync(CancellationToken cancellationToken)
    {
        if (_items.Length == 0) return;
        await WriteAsync(BackupFormat.Items, _items.ToArray(), cancellationToken);
        _items.Clear(keepAtMost: 4 * BackupFormat.BlockBytes);
    }

    private async Task WriteAsync(byte kind, byte[] payload, CancellationToken cancellationToken)
    {
        if (!_hasBegun) await PutAsync(BackupFormat.Magic.ToArray(), cancellationToken);
        _hasBegun = true;
        byte[] header = new byte[BackupFormat.HeaderBytes];
        header[0] = kind;
        BinaryPrimitives.WriteInt32LittleEndian(header.AsSpan(1), payload.Length);
        await PutAsync(header, cancellationToken);
        await PutAsync(payload, cancellationToken);
        await PutAsync(_hash.GetCurrentHash(), cancellationToken);
    }

    private async Task PutAsync(byte[] bytes, CancellationToken cancellationToken)
    {
        _hash.AppendData(bytes);
        await _target.WriteAsync(bytes, cancellationToken);
    }
}
