using Quorleans.Benchmarks.Carts;

namespace Quorleans.Benchmarks.Scale;

/// <summary>A load that is measured at each size.</summary>
internal sealed record ScaleRow(string Name, Subject Subject, Work Work)
{
    public static readonly ScaleRow[] All =
    [
        new("puts", Subject.Keys, Work.Write),
        new("gets", Subject.Keys, Work.Read),
        new("writes, grains anywhere", Subject.RandomCarts, Work.Write),
        new("reads, grains anywhere", Subject.RandomCarts, Work.Read),
        new("writes, template", Subject.DefaultCarts, Work.Write),
        new("reads, template", Subject.DefaultCarts, Work.Read),
        new("writes with an event, template", Subject.DefaultCarts, Work.WriteWithOutbox),
    ];

    /// <summary>The gain over three nodes that is aimed at; null for a size without a target.</summary>
    public double? TargetAt(int nodes) => (nodes, Subject) switch
    {
        (6, Subject.DefaultCarts) => 1.8,
        (12, Subject.DefaultCarts) => 3.3,
        (6, _) => 1.6,
        (12, _) => 2.5,
        _ => null,
    };
}

/// <summary>The median rate of a row.</summary>
internal sealed record ScalePoint(string Store, ScaleRow Row, int Nodes, double Rate);
