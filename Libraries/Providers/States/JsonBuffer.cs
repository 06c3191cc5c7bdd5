using System.Buffers;
using System.Runtime.CompilerServices;

namespace Quorleans.Providers.States;

/// <summary>Appends the small pieces of JSON. <see cref="BuffersExtensions.Write"/> would make two interface calls for each.</summary>
internal static class JsonBuffer
{
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static void Add(this ArrayBufferWriter<byte> buffer, ReadOnlySpan<byte> bytes)
    {
        bytes.CopyTo(buffer.GetSpan(bytes.Length));
        buffer.Advance(bytes.Length);
    }
}
