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
internal sealed record ScaleLoad(Subject Subject, Work Work, TimeSpan Time = default)
{
    /// <summary>The number of keys or carts that each process calls in turn.</summary>
    public const int Keys = 512;

    /// <summary>The callers of a closed loop. Each makes one call at a time.</summary>
    public int Callers { get; init; }

    /// <summary>The rate of an open loop, which makes each call when it is due; 0 for a closed loop.</summary>
    public double PerSecond { get; init; }

    /// <summary>Whether this load activates the grains.</summary>
    public bool IsFirst { get; init; }

    /// <summary>Whether this load only compiles code. It calls a few keys or carts that no other load uses.</summary>
    public bool IsRehearsal { get; init; }
}
