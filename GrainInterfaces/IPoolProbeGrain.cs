namespace Quorleans.GrainInterfaces;

/// <summary>Tells load shedding whether a silo's thread pool has a queue. Its key is the silo's address, where a hint places it.</summary>
[Alias("Quorleans.IPoolProbeGrain")]
internal interface IPoolProbeGrain : IGrainWithStringKey
{
    /// <summary>Returns the time in milliseconds that a work item waits for a thread.</summary>
    [Alias("MeasureWaitMs")]
    Task<long> MeasureWaitMs();
}
