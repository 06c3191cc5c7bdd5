using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace Quorleans;

/// <summary>A buffer outside the managed heap. Its owner must keep it reachable while it uses <see cref="Span"/>.</summary>
internal sealed unsafe class NativeBytes() : SafeHandleZeroOrMinusOneIsInvalid(ownsHandle: true)
{
    private int _length;

    public Span<byte> Span => new((void*)handle, _length);

    /// <summary>Allocates a buffer with any content.</summary>
    public static NativeBytes Allocate(int length)
    {
        NativeBytes bytes = new() { _length = length };
        bytes.SetHandle((nint)NativeMemory.Alloc((nuint)length));
        return bytes;
    }

    /// <inheritdoc/>
    protected override bool ReleaseHandle()
    {
        _length = 0;
        NativeMemory.Free((void*)handle);
        return true;
    }
}
