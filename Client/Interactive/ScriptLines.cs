using System.Buffers;
using System.IO.Pipelines;
using System.Runtime.CompilerServices;
using System.Text;

namespace Quorleans.Client.Interactive;

/// <summary>Reads a stream line by line, as bytes, so that invalid text is detected and not replaced.</summary>
internal static class ScriptLines
{
    /// <summary>The lines without their ends, in UTF-8 also where the stream has a mark of UTF-16, as PowerShell writes it.</summary>
    /// <exception cref="ClientException">A line is longer than the limit.</exception>
    public static async IAsyncEnumerable<byte[]> ReadAsync(
        Stream input, string name, int lineBytesMax, [EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        PipeReader reader = await SkipMarkAsync(PipeReader.Create(input, new(bufferSize: 1 << 16)), cancellationToken);
        long searched = 0, number = 1;
        while (true)
        {
            ReadResult read = await reader.ReadAsync(cancellationToken);
            ReadOnlySequence<byte> buffer = read.Buffer;
            // Without the offset, a long line would be searched from its beginning after each read.
            for (; TryTakeLine(ref buffer, searched, read.IsCompleted, out byte[] line); searched = 0, number++)
                yield return line.Length <= lineBytesMax ? line : throw TooLong();
            searched = buffer.Length;
            if (read.IsCompleted) break;
            if (buffer.Length > lineBytesMax + 1) throw TooLong();
            reader.AdvanceTo(buffer.Start, buffer.End);
        }

        await reader.CompleteAsync();

        ClientException TooLong() => ClientException.Usage($"{name}, line {number}: it is longer than {lineBytesMax} bytes");
    }

    private static async Task<PipeReader> SkipMarkAsync(PipeReader reader, CancellationToken cancellationToken)
    {
        const int most = 3;
        ReadResult read = await reader.ReadAsync(cancellationToken);
        bool mayBeMark = !read.Buffer.IsEmpty && read.Buffer.FirstSpan[0] is 0xEF or 0xFE or 0xFF;
        reader.AdvanceTo(read.Buffer.Start);
        if (!mayBeMark) return reader;
        read = await reader.ReadAtLeastAsync(most, cancellationToken);
        byte[] first = read.Buffer.Slice(0, Math.Min(most, read.Buffer.Length)).ToArray();
        (int length, Encoding? encoding) = first switch
        {
            [0xEF, 0xBB, 0xBF] => (3, null),
            [0xFF, 0xFE, ..] => (2, Encoding.Unicode),
            [0xFE, 0xFF, ..] => (2, Encoding.BigEndianUnicode),
            _ => (0, null),
        };
        reader.AdvanceTo(read.Buffer.GetPosition(length));
        return encoding is null ? reader : PipeReader.Create(Encoding.CreateTranscodingStream(reader.AsStream(), encoding, new UTF8Encoding(encoderShouldEmitUTF8Identifier: false)));
    }

    private static bool TryTakeLine(ref ReadOnlySequence<byte> buffer, long searched, bool last, out byte[] line)
    {
        line = [];
        if (buffer.Slice(searched).PositionOf((byte)'\n') is { } end)
        {
            line = Trim(buffer.Slice(0, end));
            buffer = buffer.Slice(buffer.GetPosition(1, end));
            return true;
        }

        if (!last || buffer.IsEmpty) return false;
        line = Trim(buffer);
        buffer = buffer.Slice(buffer.End);
        return true;
    }

    private static byte[] Trim(ReadOnlySequence<byte> line)
    {
        byte[] bytes = line.ToArray();
        return bytes is [.. byte[] text, (byte)'\r'] ? text : bytes;
    }
}
