using System.Buffers.Binary;
using System.Security.Cryptography;

namespace Quorleans.Grains.Raft;

/// <summary>Numbers by which clients name something that a node keeps for them in its memory.</summary>
internal static class Tickets
{
    /// <summary>Returns a positive number that neither repeats after a restart nor follows from another client's tickets.</summary>
    public static long Next()
    {
        Span<byte> bytes = stackalloc byte[sizeof(long)];
        RandomNumberGenerator.Fill(bytes);
        return (BinaryPrimitives.ReadInt64LittleEndian(bytes) & long.MaxValue) | 1;
    }
}
