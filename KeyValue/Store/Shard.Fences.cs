using System.Buffers.Binary;
using System.Runtime.CompilerServices;

namespace Quorleans.KeyValue.Store;

// The evicted silos whose writes the shard refuses. A fence is stored as a session without results, so that snapshots, moves and the digest
// include it. Its client id is 8 bytes 0xFF and then the silo's id, its floor is Session.FenceFloor, and its deadline counts the fences.
internal sealed partial class Shard
{
    /// <summary>The number of fences that a shard keeps. A further one replaces the oldest.</summary>
    public const int MaxFences = 256;

    /// <summary>The number of fences. <see cref="SessionCount"/> includes them.</summary>
    public int Fences { get; private set; }

    private static ClientId FenceOf(ulong silo) => new(new UInt128(ulong.MaxValue, silo));

    private bool IsFenced(ClientId client) => Fences > 0 && !Unsafe.IsNullRef(in _sessions.Find(FenceOf((ulong)(client.Value >> 64))));

    // The operation is idempotent, so it needs no session of its sender, and no limit can refuse it.
    private CachedResult Fence(ReadOnlySpan<byte> silos)
    {
        for (int i = 0; i < Math.Min(silos.Length / sizeof(ulong), MaxFences); i++)
        {
            ClientId fence = FenceOf(BinaryPrimitives.ReadUInt64BigEndian(silos[(i * sizeof(ulong))..]));
            if (!Unsafe.IsNullRef(in _sessions.Find(fence))) continue;
            (ClientId oldest, long newest) = FindFences();
            if (Fences >= MaxFences)
            {
                RemoveSession(oldest, _sessions.Find(oldest));
                Fences--;
            }

            TryImportSession(fence, Session.FenceFloor, newest + 1);
        }

        return Done(OperationStatus.Ok, 0);
    }

    private (ClientId Oldest, long NewestNumber) FindFences()
    {
        (ClientId oldest, long lowest, long highest) = (default, long.MaxValue, 0);
        for (SessionTable.Cursor cursor = _sessions.SeekAfter(new ClientId(FenceOf(0).Value - 1)); !cursor.IsEnd; cursor.MoveNext())
        {
            if (cursor.Session.Floor != Session.FenceFloor) continue;
            long number = cursor.Session.LatestDeadlineMs;
            if (number < lowest) (oldest, lowest) = (cursor.Client, number);
            highest = Math.Max(highest, number);
        }

        return (oldest, highest);
    }
}
