using Quorleans.GrainInterfaces;

namespace Quorleans.Hosting.Shedding;

/// <summary>The ways by which work from outside reaches a silo's grains.</summary>
internal enum Door
{
    /// <summary>An HTTP request.</summary>
    Http,

    /// <summary>A grain call of the silo's own process, outside of grains and requests.</summary>
    Call,

    /// <summary>A grain call of an Orleans client. It cannot wait, because it already has its grain's turn.</summary>
    Client,
}

/// <summary>The decision about a request or a call.</summary>
/// <param name="Slot">The slot of an admitted one, which it must free.</param>
/// <param name="Refusal">The cause of a refusal.</param>
internal readonly record struct Verdict(Slot Slot, Shortage Refusal = Shortage.None)
{
    public bool IsAdmitted => Refusal == Shortage.None;
}

/// <summary>A request or a call that has found no free slot. <see cref="SheddingCore"/> owns the settable members.</summary>
/// <param name="door"><see cref="Door.Http"/> or <see cref="Door.Call"/>.</param>
/// <param name="timeoutMs">The longest time that it may wait.</param>
internal class Waiter(Door door, long timeoutMs)
{
    public Door Door => door;

    public long TimeoutMs => timeoutMs;

    public long SinceMs { get; set; }

    /// <summary>Its place in a queue; null after the decision.</summary>
    public LinkedListNode<Waiter>? Place { get; set; }

    public Verdict Verdict { get; set; }
}
