namespace Quorleans.MapReduce;

/// <summary>Combines values in memory as they arrive. It must be associative and commutative. Write it as a struct, so that it is inlined.</summary>
public interface ICombiner<TValue>
{
    /// <summary>Adds a value to the combined one.</summary>
    void Combine(ref TValue combined, TValue value);
}

/// <summary>The sum, wrapping around beyond 64 bits.</summary>
public readonly struct Sum : ICombiner<long>
{
    /// <inheritdoc/>
    public void Combine(ref long combined, long value) => combined += value;
}

/// <summary>The smallest value.</summary>
public readonly struct Minimum : ICombiner<long>
{
    /// <inheritdoc/>
    public void Combine(ref long combined, long value) => combined = Math.Min(combined, value);
}

/// <summary>The largest value.</summary>
public readonly struct Maximum : ICombiner<long>
{
    /// <inheritdoc/>
    public void Combine(ref long combined, long value) => combined = Math.Max(combined, value);
}
