using Quorleans.GrainInterfaces;

namespace Quorleans.Hosting.Shedding;

/// <summary>The waiting that a process measures at one moment. The duration of a call is no part of it.</summary>
/// <param name="PoolWaitMs">The time that a work item waits for this process's thread pool.</param>
/// <param name="OtherPoolWaitMs">The longest such time in another silo.</param>
/// <param name="StoreWaitMs">The longest time that an operation of the Clerk has waited for a leader that responds.</param>
/// <param name="IsHeapFull">Whether live objects nearly fill the heap.</param>
internal readonly record struct LoadSample(long PoolWaitMs, long OtherPoolWaitMs = 0, long StoreWaitMs = 0, bool IsHeapFull = false)
{
    // A call passes the pool ten to twenty times. The timers of an idle Windows are up to 16 ms late.
    private const int LongPoolWaitMs = 25;

    // Only some calls visit another silo, and its own door is the first to help it.
    private const int LongOtherPoolWaitMs = 100;
    private const int LongStoreWaitMs = 250;

    public Shortage Shortage =>
        IsHeapFull ? Shortage.Memory
        : PoolWaitMs >= LongPoolWaitMs || OtherPoolWaitMs >= LongOtherPoolWaitMs ? Shortage.Cpu
        : StoreWaitMs >= LongStoreWaitMs ? Shortage.Disk
        : Shortage.None;
}
