namespace Quorleans.Providers;

/// <summary>The counts of <see cref="GrainStates.RewriteAsync"/>. They include those of an interrupted call that it continues.</summary>
public sealed class RewriteProgress
{
    internal RewriteProgress(long states, long rewritten) => (States, Rewritten) = (states, rewritten);

    /// <summary>The number of states that were examined.</summary>
    public long States { get; }

    /// <summary>The number of those that had another form, and were stored again.</summary>
    public long Rewritten { get; }

    /// <inheritdoc/>
    public override string ToString() => FormattableString.Invariant($"{Rewritten} of {States} states rewritten");
}
