namespace Quorleans.GrainInterfaces;

/// <summary>The resource that a process lacks. If it lacks several, the last one counts, because it also causes the earlier ones.</summary>
[GenerateSerializer, Alias("Quorleans.Shortage")]
internal enum Shortage
{
    None,

    /// <summary>Operations wait for a leader that responds.</summary>
    Disk,

    /// <summary>Work waits for the thread pool, in this silo or in another one.</summary>
    Cpu,

    /// <summary>The heap, or the queue of the door, is full.</summary>
    Memory,
}
