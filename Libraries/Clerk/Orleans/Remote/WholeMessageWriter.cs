using System.IO.Pipelines;
using Microsoft.AspNetCore.Connections;

namespace Quorleans.Clerk;

/// <summary>Ends a connection of Orleans when a message could be written only in part.</summary>
/// <remarks>
/// Orleans writes the length and the beginning of a message, and then asks for a buffer for the rest. If that fails for lack of memory,
/// it goes on with the next message, which the receiver takes for the missing rest. This writer fails all later calls, so Orleans closes
/// the connection and opens a new one. It also makes that failure rare: a pipe would take a long rest from the large object heap, where
/// allocations fail first. Such a rest passes through native memory instead, and reaches the pipe in small pieces.
/// </remarks>
internal sealed class WholeMessageWriter(PipeWriter output) : PipeWriter
{
    /// <summary>The largest pooled array that is not a large object.</summary>
    public const int PieceBytes = 64 << 10;

    private NativeBytes? _longRest;
    private Exception? _failure;

    /// <inheritdoc/>
    public override bool CanGetUnflushedBytes => output.CanGetUnflushedBytes;

    /// <inheritdoc/>
    public override long UnflushedBytes => output.UnflushedBytes;

    /// <summary>Guards a port's connections. Call it after all other middleware, because TLS has buffers of its own.</summary>
    public static void AddTo(IConnectionBuilder port) => port.Use(static next => async connection =>
    {
        IDuplexPipe transport = connection.Transport;
        connection.Transport = new Pipes(transport.Input, new WholeMessageWriter(transport.Output));
        try
        {
            await next(connection).ConfigureAwait(false);
        }
        finally
        {
            connection.Transport = transport;
        }
    });

    /// <inheritdoc/>
    public override Memory<byte> GetMemory(int sizeHint = 0)
    {
        ThrowIfTorn();
        ReleaseLongRest();
        try
        {
            return output.GetMemory(sizeHint);
        }
        catch (Exception e)
        {
            _failure = e;
            throw;
        }
    }

    /// <inheritdoc/>
    public override Span<byte> GetSpan(int sizeHint = 0)
    {
        if (sizeHint <= PieceBytes) return GetMemory(sizeHint).Span;
        ThrowIfTorn();
        ReleaseLongRest();
        try
        {
            _longRest = NativeBytes.Allocate(sizeHint);
            return _longRest.Span;
        }
        catch (Exception e)
        {
            _failure = e;
            throw;
        }
    }

    /// <inheritdoc/>
    public override void Advance(int bytes)
    {
        try
        {
            if (_longRest is null) output.Advance(bytes);
            else WritePieces(_longRest.Span[..bytes]);
        }
        catch (Exception e)
        {
            _failure = e;
            throw;
        }
        finally
        {
            ReleaseLongRest();
        }
    }

    /// <inheritdoc/>
    public override ValueTask<FlushResult> FlushAsync(CancellationToken cancellationToken = default)
    {
        ThrowIfTorn();
        return output.FlushAsync(cancellationToken);
    }

    /// <inheritdoc/>
    public override void CancelPendingFlush() => output.CancelPendingFlush();

    /// <inheritdoc/>
    public override void Complete(Exception? exception = null) => output.Complete(exception);

    /// <inheritdoc/>
    public override ValueTask CompleteAsync(Exception? exception = null) => output.CompleteAsync(exception);

    private void WritePieces(ReadOnlySpan<byte> rest)
    {
        while (!rest.IsEmpty)
        {
            int length = Math.Min(rest.Length, PieceBytes);
            rest[..length].CopyTo(output.GetSpan(length));
            output.Advance(length);
            rest = rest[length..];
        }
    }

    private void ReleaseLongRest()
    {
        _longRest?.Dispose();
        _longRest = null;
    }

    private void ThrowIfTorn()
    {
        if (_failure is null) return;
        throw new IOException($"A message was written only in part, so its connection is replaced: {_failure.Message}", _failure);
    }

    private sealed record Pipes(PipeReader Input, PipeWriter Output) : IDuplexPipe;
}
