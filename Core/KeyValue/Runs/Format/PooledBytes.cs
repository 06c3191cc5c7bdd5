using System.Buffers;

namespace Quorleans.KeyValue.Runs;

/// <summary>An array from the shared pool that grows on demand. It must not be copied.</summary>
internal struct PooledBytes
{
    /// <summary>The pool would keep larger arrays for long.</summary>
    private const int MaxPooledBytes = 2 << 20;

    private byte[]? _bytes;

    public readonly byte[] Bytes => _bytes ?? [];

    /// <summary>Returns an array of at least this length, with any content.</summary>
    public byte[] Reserve(int length)
    {
        if (length <= Bytes.Length) return Bytes;
        Release();
        return _bytes = length <= MaxPooledBytes ? ArrayPool<byte>.Shared.Rent(length) : GC.AllocateUninitializedArray<byte>(length);
    }

    public void Release()
    {
        if (_bytes is { Length: <= MaxPooledBytes }) ArrayPool<byte>.Shared.Return(_bytes);
        _bytes = null;
    }
}
