using Microsoft.Win32.SafeHandles;

namespace Quorleans.MapReduce.Engine;

/// <summary>Finds the line numbers of offsets in a plain file. A task that begins in the middle of the file does not know them.</summary>
internal sealed class LineNumbers(SafeFileHandle file, CancellationToken cancellation)
{
    private const int BlockBytes = 1 << 20;
    private long _offset;
    private long _line = 1;

    /// <summary>The line of an offset, from 1; null if the file cannot be read. Ascending offsets read the file once.</summary>
    public long? At(long offset)
    {
        if (offset < _offset) (_offset, _line) = (0, 1);
        using IoBuffer block = new(BlockBytes);
        try
        {
            while (_offset < offset)
            {
                cancellation.ThrowIfCancellationRequested();
                int read = RandomAccess.Read(file, block.Bytes.AsSpan(0, (int)Math.Min(BlockBytes, offset - _offset)), _offset);
                if (read == 0) return null;
                _line += block.Bytes.AsSpan(0, read).Count((byte)'\n');
                _offset += read;
            }

            return _line;
        }
        catch (IOException)
        {
            // The caller is reporting another error, which must not be lost.
            return null;
        }
    }
}
