using System.Runtime.InteropServices;

namespace Quorleans.Client;

/// <summary>An output that fails once the reader of its pipe has gone, as in <c>watch | head</c>. The console's own stream ignores that.</summary>
/// <param name="inner">Writes to the descriptor.</param>
/// <param name="descriptor">The pipe, or any other file.</param>
internal sealed partial class PipeOutput(Stream inner, int descriptor) : Stream
{
    /// <summary>The descriptor of standard output.</summary>
    public const int StandardOutput = 1;
    private const short Writable = 4, NoReader = 8;
    private const int Eintr = 4, Eagain = 11;

    /// <summary>While the descriptor is redirected, the bytes go to this duplicate of the original one. Only for Linux.</summary>
    public int? Duplicate { get; set; }

    public override bool CanRead => false;

    public override bool CanSeek => false;

    public override bool CanWrite => true;

    public override long Length => throw new NotSupportedException();

    public override long Position
    {
        get => throw new NotSupportedException();
        set => throw new NotSupportedException();
    }

    /// <inheritdoc/>
    /// <exception cref="IOException">Nobody reads the pipe.</exception>
    public override void Write(ReadOnlySpan<byte> buffer)
    {
        if (Duplicate is { } duplicate)
        {
            WriteAll(duplicate, buffer);
            return;
        }

        inner.Write(buffer);
        Polled pipe = new() { Descriptor = descriptor };
        if (!OperatingSystem.IsWindows() && Poll(ref pipe, 1, 0) > 0 && (pipe.Events & NoReader) != 0) throw new IOException("Broken pipe");
    }

    public override void Write(byte[] buffer, int offset, int count) => Write(buffer.AsSpan(offset, count));

    public override void Flush() => inner.Flush();

    public override int Read(byte[] buffer, int offset, int count) => throw new NotSupportedException();

    public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

    public override void SetLength(long value) => throw new NotSupportedException();

    protected override void Dispose(bool disposing)
    {
        if (disposing) inner.Dispose();
        base.Dispose(disposing);
    }

    // A FileStream would not advance the position of a file that the shell shares with later commands.
    private static void WriteAll(int file, ReadOnlySpan<byte> rest)
    {
        while (!rest.IsEmpty)
        {
            nint written = WriteSome(file, rest, (nuint)rest.Length);
            if (written >= 0)
            {
                rest = rest[(int)written..];
                continue;
            }

            if (Marshal.GetLastPInvokeError() is not (Eintr or Eagain)) throw new IOException(Marshal.GetLastPInvokeErrorMessage());
            Polled room = new() { Descriptor = file, Asked = Writable };
            _ = Poll(ref room, 1, Timeout.Infinite);
        }
    }

    [LibraryImport("libc", EntryPoint = "write", SetLastError = true)]
    private static partial nint WriteSome(int file, ReadOnlySpan<byte> bytes, nuint count);

    [LibraryImport("libc", EntryPoint = "poll")]
    private static partial int Poll(ref Polled files, nuint count, int milliseconds);

    // poll reports errors even if no event is requested.
    [StructLayout(LayoutKind.Sequential)]
    private struct Polled
    {
        public int Descriptor;
        public short Asked;
        public short Events;
    }
}
