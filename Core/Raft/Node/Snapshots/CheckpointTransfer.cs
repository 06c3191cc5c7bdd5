using System.Buffers.Binary;
using System.Text;
using Quorleans.Raft.Storage;

namespace Quorleans.Raft.Node;

/// <summary>
/// The bytes that a leader offers for a snapshot with files. A chunk never spans two of the parts, nor two runs. The follower names the
/// offset of each next chunk, and so skips the runs that it does not need. Numbers are little-endian.
/// <code>
/// header    "QCHK"  format 4  length of the manifest 8  id 4
/// manifest  the snapshot's file
/// runs      ISnapshotFiles
/// </code>
/// </summary>
internal static class CheckpointTransfer
{
    internal const int HeaderBytes = 20;
    private const int Format = 1;

    private static ReadOnlySpan<byte> Magic => "QCHK"u8;

    /// <summary>Whether a transfer's first chunk is a header. Otherwise it is the beginning of a snapshot without files.</summary>
    internal static bool IsHeader(ReadOnlySpan<byte> chunk) => chunk.StartsWith(Magic);

    /// <summary>The length of the manifest.</summary>
    /// <exception cref="InvalidDataException">The header is malformed or of a newer format.</exception>
    internal static long ReadHeader(ReadOnlySpan<byte> header) =>
        header.Length == HeaderBytes && BinaryPrimitives.ReadInt32LittleEndian(header[4..]) == Format
            ? BinaryPrimitives.ReadInt64LittleEndian(header[8..])
            : throw new InvalidDataException("The leader's snapshot has a newer format than this program supports. Upgrade it.");

    /// <summary>The number of all bytes.</summary>
    internal static long LengthOf(SnapshotReader manifest, ISnapshotFiles files) => HeaderBytes + manifest.Length + files.Length;

    /// <summary>Reads a chunk.</summary>
    internal static byte[] Read(string name, SnapshotReader manifest, ISnapshotFiles files, long offset, int mostBytes)
    {
        if (offset < HeaderBytes)
        {
            byte[] header = new byte[HeaderBytes];
            Magic.CopyTo(header);
            BinaryPrimitives.WriteInt32LittleEndian(header.AsSpan(4), Format);
            BinaryPrimitives.WriteInt64LittleEndian(header.AsSpan(8), manifest.Length);

            // After merges, a leader may have several manifests of one index.
            BinaryPrimitives.WriteUInt32LittleEndian(header.AsSpan(16), Crc32C.Update(uint.MaxValue, Encoding.UTF8.GetBytes(name)));
            return header[(int)offset..];
        }

        offset -= HeaderBytes;
        if (offset >= manifest.Length) return files.Read(offset - manifest.Length, mostBytes);
        byte[] chunk = new byte[Math.Min(mostBytes, manifest.Length - offset)];
        return chunk[..manifest.ReadChunk(offset, chunk)];
    }
}
