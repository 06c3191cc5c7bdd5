using System.Buffers;
using System.Net.Sockets;

namespace Quorleans.Clerk;

/// <summary>
/// The bytes of a <see cref="DirectConnection"/>. A read blocks the connection's own thread. A write never blocks: bytes that do not fit
/// into the socket's buffer are queued. So the event loop can write, also through an <c>SslStream</c>.
/// </summary>
/// <remarks>
/// The asynchronous methods complete synchronously. After one asynchronous operation the runtime would continue to watch the socket, and
/// wake a thread for each message.
/// </remarks>
internal sealed class SocketStream : Stream
{
    private const int MaximumQueuedBytes = 128 << 20; // for a receiver that is much slower than the sender
    private readonly Socket _socket;
    private readonly Lock _lock = new();
    private ArrayBufferWriter<byte>? _queue; // null unless a thread drains it

    /// <summary>Takes over a connected socket that no asynchronous operation has used.</summary>
    public SocketStream(Socket socket)
    {
        _socket = socket;
        (socket.NoDelay, socket.Blocking) = (true, false);
    }

    public override bool CanRead => true;

    public override bool CanWrite => true;

    public override bool CanSeek => false;

    public override int ReadTimeout { get; set; } = Timeout.Infinite;

    public override long Length => throw new NotSupportedException();

    public override long Position
    {
        get => throw new NotSupportedException();
        set => throw new NotSupportedException();
    }

    /// <summary>Closes a socket, and wakes the threads that wait for it. May be called on any thread, and more than once.</summary>
    public static void Close(Socket socket)
    {
        try
        {
            // Disposing the socket would not end a poll.
            socket.Shutdown(SocketShutdown.Both);
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException)
        {
            // The connection is already broken or closed.
        }

        socket.Dispose();
    }

    public override int Read(Span<byte> buffer)
    {
        // SslStream begins each record with an empty read, which needs no system call.
        while (!buffer.IsEmpty)
        {
            if (!_socket.Poll(TimeSpan.FromMilliseconds(ReadTimeout), SelectMode.SelectRead) && ReadTimeout != Timeout.Infinite)
                throw new IOException(FormattableString.Invariant($"the peer has sent nothing for {ReadTimeout / 1000.0} s"));
            int count = _socket.Receive(buffer, SocketFlags.None, out SocketError error);
            if (error == SocketError.Success) return count;
            if (error != SocketError.WouldBlock) throw Broken(error);
        }

        return 0;
    }

    public override void Write(ReadOnlySpan<byte> buffer)
    {
        lock (_lock)
        {
            if (_queue is null)
            {
                int sent = Send(buffer);
                if (sent == buffer.Length) return;
                // The receiver is slower than the sender, or paused.
                buffer = buffer[sent..];
                if (!DirectConnection.TryStartThread("connection output", Drain)) throw new IOException("The system has no more threads.");
                _queue = new ArrayBufferWriter<byte>();
            }

            if (_queue.WrittenCount > MaximumQueuedBytes) throw new IOException("The peer does not read.");
            _queue.Write(buffer);
        }
    }

    public override int Read(byte[] buffer, int offset, int count) => Read(buffer.AsSpan(offset, count));

    public override void Write(byte[] buffer, int offset, int count) => Write(buffer.AsSpan(offset, count));

    public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) => new(Read(buffer.Span));

    public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
    {
        Write(buffer.Span);
        return ValueTask.CompletedTask;
    }

    public override Task FlushAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public override void Flush()
    {
    }

    public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

    public override void SetLength(long value) => throw new NotSupportedException();

    protected override void Dispose(bool disposing)
    {
        if (disposing) Close(_socket);
        base.Dispose(disposing);
    }

    private static IOException Broken(SocketError error)
    {
        SocketException cause = new((int)error);
        return new IOException(cause.Message, cause);
    }

    /// <summary>Sends as many bytes as the socket's buffer takes, and returns their number.</summary>
    private int Send(ReadOnlySpan<byte> bytes)
    {
        int sent = 0;
        while (sent < bytes.Length)
        {
            int count = _socket.Send(bytes[sent..], SocketFlags.None, out SocketError error);
            if (error == SocketError.WouldBlock) break;
            if (error != SocketError.Success) throw Broken(error);
            sent += count;
        }

        return sent;
    }

    private void Drain()
    {
        try
        {
            while (true)
            {
                ReadOnlySpan<byte> rest;
                lock (_lock)
                {
                    rest = _queue!.WrittenSpan;
                    _queue = rest.IsEmpty ? null : new ArrayBufferWriter<byte>();
                }

                if (rest.IsEmpty) return;
                for (; !rest.IsEmpty; rest = rest[Send(rest)..]) _socket.Poll(Timeout.InfiniteTimeSpan, SelectMode.SelectWrite);
            }
        }
        catch (Exception e) when (e is IOException or SocketException or ObjectDisposedException)
        {
            Close(_socket);
        }
    }
}
