namespace Quorleans;

/// <summary>The part of the heap that the rest of the process leaves to a node.</summary>
/// <param name="Bytes">The memory for the node's caches and logs. Its budget applies if that is less.</param>
/// <param name="Shortage">Set if the heap is tight even with the smallest caches and logs.</param>
internal sealed record HeapAllowance(long Bytes, HeapShortage? Shortage)
{
    public static HeapAllowance Unlimited { get; } = new(long.MaxValue, Shortage: null);
}

/// <summary>The cause of a tight heap.</summary>
/// <param name="OtherBytes">The live objects beside the store's caches and logs.</param>
/// <param name="HeapBytes">The heap's limit, or the smaller room that native memory leaves for it.</param>
internal sealed record HeapShortage(long OtherBytes, long HeapBytes)
{
    public const string Remedy =
        "Give the process more memory, keep fewer grains active, or lower Orleans' GrainDirectoryOptions.CacheSize.";

    /// <summary>The cause as a part of a sentence.</summary>
    public override string ToString() => FormattableString.Invariant(
        $"objects that the store cannot evict, such as the application's, take {OtherBytes >> 20} MiB of a heap of {HeapBytes >> 20} MiB");
}
