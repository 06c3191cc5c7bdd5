namespace Quorleans.Benchmarks.Carts;

/// <summary>The things that a <see cref="ScaleLoad"/> reads or writes.</summary>
internal enum Subject
{
    /// <summary>Keys, by the Clerk of each process.</summary>
    Keys,

    /// <summary>Carts on any silo.</summary>
    RandomCarts,

    /// <summary>Carts without a placement of their own.</summary>
    DefaultCarts,
}

/// <summary>The calls that one process makes. Without a time, it uses each of its keys once.</summary>
internal sealed record ScaleLoad(Subject Subject, Work Work, int Callers, TimeSpan Time = default);
