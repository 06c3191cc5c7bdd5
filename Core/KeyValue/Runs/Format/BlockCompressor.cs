using ZstdSharp;

namespace Quorleans.KeyValue.Runs;

/// <summary>Compresses the contents of blocks: the original length, and then a Zstandard frame. One thread may use it at a time.</summary>
internal sealed class BlockCompressor : IDisposable
{
    private const int Level = 1;

    /// <summary>A block stays as it is unless it shrinks by this part, because each read pays for the compression.</summary>
    private const int LeastSavedPart = 8;

    // This many random bytes have about 162 different values, and text has under 100.
    private const int Samples = 256, LeastRandomValues = 150;

    [ThreadStatic]
    private static Decompressor? _decompressor;

    private Compressor? _compressor;
    private PooledBytes _output;

    /// <summary>Restores a block's content.</summary>
    /// <returns>False if the bytes are no result of <see cref="TryCompress"/>.</returns>
    public static bool TryExpand(ReadOnlySpan<byte> stored, ref PooledBytes buffer, out ArraySegment<byte> content)
    {
        content = default;
        int at = 0;
        if (!Leb128.TryRead(stored, ref at, out long length) || length > BlockFrame.MaxBytes) return false;
        content = new ArraySegment<byte>(buffer.Reserve((int)length), 0, (int)length);
        try
        {
            return (_decompressor ??= new Decompressor()).Unwrap(stored[at..], content.AsSpan()) == length;
        }
        catch (ZstdException)
        {
            return false;
        }
    }

    /// <summary>Compresses a block's content, if that saves enough. The result is valid until the next call.</summary>
    public bool TryCompress(ReadOnlySpan<byte> content, out ReadOnlySpan<byte> stored)
    {
        stored = default;
        if (LooksRandom(content)) return false;
        Span<byte> output = _output.Reserve(Leb128.MaxBytes + Compressor.GetCompressBound(content.Length));
        int at = Leb128.Write(output, (ulong)content.Length);
        stored = output[..(at + (_compressor ??= new Compressor(Level)).Wrap(content, output[at..]))];
        return stored.Length < content.Length - (content.Length / LeastSavedPart);
    }

    public void Dispose()
    {
        _compressor?.Dispose();
        _output.Release();
    }

    /// <summary>Recognizes most encrypted and compressed data, on which each merge would otherwise try the compression again.</summary>
    private static bool LooksRandom(ReadOnlySpan<byte> content)
    {
        Span<bool> seen = stackalloc bool[byte.MaxValue + 1];
        seen.Clear();

        // An odd step meets all bytes of an array of numbers.
        int step = (content.Length / Samples) | 1;
        for (int i = 0; i < Samples && i * step < content.Length; i++) seen[content[i * step]] = true;
        return seen.Count(true) >= LeastRandomValues;
    }
}
