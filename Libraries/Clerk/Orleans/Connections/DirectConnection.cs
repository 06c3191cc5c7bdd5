using System.Buffers;
using System.Buffers.Binary;
using System.Net.Security;

namespace Quorleans.Clerk;

/// <summary>
/// A TCP connection to a node's peer port, with or without TLS. It carries requests in one direction and their responses in the other.
/// Its own thread waits for messages and handles them. An asynchronous socket would wake three threads for each message, and a grain call
/// about seven. After the greetings of <see cref="DirectProtocol"/>:
/// <code>
/// message:          length of the frames (4 bytes), number of frames (4), number of the request (8), the frames
/// several frames:   each one follows its length (4 bytes)
/// </code>
/// Integers are little-endian. A response has as many frames as its request, and an empty one for a refusal.
/// </summary>
/// <param name="channel">The connection, after the greetings.</param>
/// <param name="deliver">Calls the function that handles received messages. A node runs its event loop afterwards. May be null.</param>
/// <param name="maximumBytes">The maximum size of a received message.</param>
internal abstract class DirectConnection(DirectChannel channel, Action<Action>? deliver, int maximumBytes = DirectConnection.MaximumBytes)
{
    /// <summary>The maximum size of a request in bytes, which allows one entry of the maximum size.</summary>
    public const int MaximumBytes = 16 << 20;

    /// <summary>The maximum number of frames in a message.</summary>
    public const int MaximumFrames = 256;

    private const int HeaderBytes = 16, BufferBytes = 16 << 10, MaximumKeptBytes = 256 << 10, StackBytes = 256 << 10;
    private const int SmallReadsBeforeShrinking = 256;
    private readonly Lock _writing = new();
    private ArrayBufferWriter<byte> _output = new(BufferBytes);
    private byte[] _input = new byte[BufferBytes];
    private int _filled;
    private int _smallReads;
    private bool _isOver;

    /// <summary>Starts a thread for a connection.</summary>
    /// <returns>False if the system has no more threads.</returns>
    /// <remarks>The thread does not inherit the caller's context, which would stay in memory with it.</remarks>
    public static bool TryStartThread(string name, Action run)
    {
        try
        {
            new Thread(() => run(), StackBytes) { IsBackground = true, Name = name }.UnsafeStart();
            return true;
        }
        catch (Exception e) when (e is OutOfMemoryException or ThreadStartException)
        {
            return false;
        }
    }

    /// <summary>Receives messages until the connection ends.</summary>
    public void Run()
    {
        Action take = TakeMessages;
        try
        {
            while (Receive())
            {
                if (deliver is null) take();
                else deliver(take);
            }
        }
        catch (InvalidDataException)
        {
            // The peer does not speak this protocol.
        }
        finally
        {
            Close();
            // No write begins after Close, and only this thread reads.
            channel.Dispose();
        }
    }

    /// <summary>Ends the connection. May be called on any thread, and more than once.</summary>
    public void Close()
    {
        lock (_writing)
        {
            if (_isOver) return;
            _isOver = true;
        }

        channel.Socket.Dispose();
        OnClosed();
    }

    /// <summary>Handles a message.</summary>
    /// <param name="number">The number of the request.</param>
    /// <param name="frames">The frames; at least one.</param>
    protected abstract void Take(long number, byte[][] frames);

    /// <summary>Called when the connection has ended.</summary>
    protected virtual void OnClosed()
    {
    }

    /// <summary>Sends a message without waiting. A failure ends the connection.</summary>
    protected void Write(long number, params ReadOnlySpan<byte[]> frames)
    {
        int length = frames.Length == 1 ? frames[0].Length : 0;
        if (frames.Length > 1)
            foreach (byte[] frame in frames) length += sizeof(int) + frame.Length;
        lock (_writing)
        {
            if (_isOver) return;
            Span<byte> header = _output.GetSpan(HeaderBytes + length); // one allocation for the whole message
            BinaryPrimitives.WriteInt32LittleEndian(header, length);
            BinaryPrimitives.WriteInt32LittleEndian(header[4..], frames.Length);
            BinaryPrimitives.WriteInt64LittleEndian(header[8..], number);
            _output.Advance(HeaderBytes);
            foreach (byte[] frame in frames)
            {
                if (frames.Length > 1)
                {
                    BinaryPrimitives.WriteInt32LittleEndian(_output.GetSpan(sizeof(int)), frame.Length);
                    _output.Advance(sizeof(int));
                }

                _output.Write(frame);
            }

            if (TrySend()) return;
        }

        Close();
    }

    // The caller holds the lock, because an SslStream allows only one write at a time.
    private bool TrySend()
    {
        try
        {
            channel.Stream.Write(_output.WrittenSpan);
            return true;
        }
        catch (Exception)
        {
            // A part of the message may be lost, also for lack of memory, so no other may follow it.
            channel.Socket.Dispose();
            return false;
        }
        finally
        {
            if (_output.Capacity > MaximumKeptBytes) _output = new ArrayBufferWriter<byte>(BufferBytes);
            else _output.ResetWrittenCount();
        }
    }

    /// <summary>Waits for bytes.</summary>
    /// <returns>False if the connection has ended.</returns>
    private bool Receive()
    {
        try
        {
            int count = channel.Stream.Read(_input.AsSpan(_filled));
            _filled += count;
            return count > 0;
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // Sockets and TLS have many kinds of exceptions, and one that leaves this thread would end the process.
            return false;
        }
    }

    private void TakeMessages()
    {
        int start = 0, needed = HeaderBytes;
        while (_filled - start >= HeaderBytes)
        {
            ReadOnlySpan<byte> header = _input.AsSpan(start);
            int length = BinaryPrimitives.ReadInt32LittleEndian(header), count = BinaryPrimitives.ReadInt32LittleEndian(header[4..]);
            long number = BinaryPrimitives.ReadInt64LittleEndian(header[8..]);
            if (length < 0 || length > maximumBytes || count is < 1 or > MaximumFrames)
                throw new InvalidDataException($"A message of {length} bytes with {count} frames.");
            needed = HeaderBytes + length;
            if (_filled - start < needed) break;
            ReadOnlySpan<byte> body = _input.AsSpan(start + HeaderBytes, length);
            start += needed;
            needed = HeaderBytes;
            Take(number, count == 1 ? [body.ToArray()] : Split(body, count));
        }

        KeepRest(start, needed);
    }

    /// <summary>Moves the beginning of the next message to the front, into a buffer that is large enough for the whole message.</summary>
    private void KeepRest(int start, int needed)
    {
        ReadOnlySpan<byte> rest = _input.AsSpan(start, _filled - start);
        _smallReads = _filled > BufferBytes / 2 || needed > BufferBytes ? 0 : _smallReads + 1;
        bool isTooLarge = _input.Length > BufferBytes && _smallReads >= SmallReadsBeforeShrinking;
        byte[] next = needed > _input.Length ? new byte[needed] : isTooLarge ? new byte[BufferBytes] : _input;
        rest.CopyTo(next);
        (_input, _filled) = (next, rest.Length);
    }

    private static byte[][] Split(ReadOnlySpan<byte> body, int count)
    {
        byte[][] frames = new byte[count][];
        for (int i = 0; i < count; i++)
        {
            int length = body.Length < sizeof(int) ? -1 : BinaryPrimitives.ReadInt32LittleEndian(body);
            if (length < 0 || length > body.Length - sizeof(int)) throw new InvalidDataException("A frame is longer than its message.");
            frames[i] = body.Slice(sizeof(int), length).ToArray();
            body = body[(sizeof(int) + length)..];
        }

        return frames;
    }
}

/// <summary>The streams of a direct connection.</summary>
/// <param name="Socket">The bytes on the network.</param>
/// <param name="Tls">The TLS stream over them; null for a plain connection.</param>
internal sealed record DirectChannel(SocketStream Socket, SslStream? Tls) : IDisposable
{
    /// <summary>The stream for messages.</summary>
    public Stream Stream => Tls ?? (Stream)Socket;

    /// <inheritdoc/>
    public void Dispose() => Stream.Dispose();
}
