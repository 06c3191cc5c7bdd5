using Microsoft.Win32.SafeHandles;

namespace Quorleans.MapReduce.Engine;

/// <summary>
/// Recognises a file by its content, also after it has grown. Device numbers and cached times differ between the machines that share a
/// file, so a cluster cannot compare those.
/// </summary>
/// <param name="Bytes">The length of the file when the mark was taken.</param>
/// <param name="Checksum">The CRC-32C of the first and the last 4 KiB of that length.</param>
internal readonly record struct InputMark(long Bytes, uint Checksum)
{
    private const int EndBytes = 4096;

    /// <summary>Takes the mark of the first bytes of a file.</summary>
    /// <exception cref="IOException">The file cannot be read.</exception>
    /// <exception cref="UnauthorizedAccessException">The same.</exception>
    public static InputMark Of(string path, long bytes)
    {
        if (bytes == 0) return default;
        using SafeFileHandle file = File.OpenHandle(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete);
        return Of(file, bytes);
    }

    /// <summary>Takes the mark of the first bytes of an open file.</summary>
    /// <exception cref="IOException">The file cannot be read.</exception>
    public static InputMark Of(SafeFileHandle file, long bytes)
    {
        Span<byte> end = stackalloc byte[EndBytes];
        end = end[..(int)Math.Min(bytes, EndBytes)];
        uint checksum = Crc32C.Append(0, end[..RandomAccess.Read(file, end, 0)]);
        if (bytes > EndBytes) checksum = Crc32C.Append(checksum, end[..RandomAccess.Read(file, end, bytes - EndBytes)]);
        return new InputMark(bytes, checksum);
    }
}
