namespace Quorleans.Linearizability;

/// <summary>The result of a check.</summary>
public enum Verdict
{
    /// <summary>An order exists that explains every result.</summary>
    Linearizable,

    /// <summary>No order explains every result.</summary>
    NotLinearizable,

    /// <summary>The budget was exhausted before either was proved. Treat it as a failure.</summary>
    GaveUp,
}
