using Quorleans.Benchmarks.Carts;

namespace Quorleans.Benchmarks.Scale;

/// <summary>A load that is measured at each size.</summary>
/// <param name="Name">Its title.</param>
/// <param name="Subject">The things that it calls.</param>
/// <param name="Work">The effect of each call.</param>
/// <param name="Target">The gain of nine nodes over three that is aimed at.</param>
internal sealed record ScaleRow(string Name, Subject Subject, Work Work, double? Target = null)
{
    // Events and puts come last in their clusters, because the checkpoints of their data would slow the next row.
    public static readonly ScaleRow[] All =
    [
        new("writes, grains anywhere", Subject.RandomCarts, Work.Write, Target: 2.7),
        new("reads, grains anywhere", Subject.RandomCarts, Work.Read, Target: 2.5),
        new("writes by few callers, grains anywhere", Subject.RandomCarts, Work.Write) { HasFewCallers = true },
        new("gets", Subject.Keys, Work.Read, Target: 2.5),
        new("puts", Subject.Keys, Work.Write, Target: 2.7),
        new("writes, template", Subject.DefaultCarts, Work.Write, Target: 2.7),
        new("reads, template", Subject.DefaultCarts, Work.Read, Target: 2.5),
        new("writes by few callers, template", Subject.DefaultCarts, Work.Write) { HasFewCallers = true },
        new("writes with an event, template", Subject.DefaultCarts, Work.WriteWithOutbox, Target: 2),
    ];

    public bool HasFewCallers { get; init; }

    /// <summary>Whether the row is a closed loop, instead of a search for the capacity.</summary>
    /// <remarks>
    /// The relays of events use up a small quota at any rate, in smaller or larger batches. The latency then hardly depends on the rate,
    /// so a limit for it finds no capacity.
    /// </remarks>
    public bool IsClosedLoop => HasFewCallers || Work == Work.WriteWithOutbox;

    /// <summary>Whether the row needs the template's placement and streams.</summary>
    public bool IsTemplate => Subject == Subject.DefaultCarts;
}
