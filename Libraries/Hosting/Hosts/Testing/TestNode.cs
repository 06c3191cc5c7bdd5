namespace Quorleans.Hosting;

/// <summary>A node of a test cluster. It outlives its silos. <see cref="TestNodes"/> changes it under its lock.</summary>
/// <param name="number">The number of the silo that normally hosts it, from 0.</param>
/// <param name="name">Its name, unless the test sets another.</param>
internal sealed class TestNode(int number, string name)
{
    /// <summary>The number of the silo that normally hosts it, from 0.</summary>
    public int Number => number;

    /// <summary>Its name.</summary>
    public string Name { get; set; } = name;

    /// <summary>The silo that hosts it, also while that starts or stops; null if there is none.</summary>
    public TestSilo? Silo { get; set; }

    /// <summary>Whether a silo of this cluster has ever hosted it.</summary>
    public bool WasHosted { get; set; }

    /// <summary>Whether the next silo with its number gets it, even if the store needs another node more.</summary>
    public bool IsReserved { get; set; }

    /// <summary>The peer port that the cluster has claimed for it; 0 for none.</summary>
    public int Port { get; set; }
}
