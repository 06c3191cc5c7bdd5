using System.Buffers;

namespace Quorleans.Providers.Streams;

/// <summary>A buffer that stops its writer at a limit.</summary>
/// <param name="mostBytes">The limit.</param>
/// <param name="refusal">Creates the exception for a writer that needs more.</param>
internal sealed class BoundedBuffer(long mostBytes, Func<Exception> refusal) : IBufferWriter<byte>
{
    private readonly ArrayBufferWriter<byte> _bytes = new();

    public ReadOnlySpan<byte> WrittenSpan => _bytes.WrittenSpan;

    /// <inheritdoc/>
    public void Advance(int count) => _bytes.Advance(count);

    /// <inheritdoc/>
    public Memory<byte> GetMemory(int sizeHint = 0) =>
        (long)_bytes.WrittenCount + sizeHint > mostBytes ? throw refusal() : _bytes.GetMemory(sizeHint);

    /// <inheritdoc/>
    public Span<byte> GetSpan(int sizeHint = 0) => GetMemory(sizeHint).Span;
}
