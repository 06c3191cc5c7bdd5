namespace Quorleans.MapReduce;

/// <summary>Turns a key and all its values into output. One instance serves one attempt of a task; keys come in sort order.</summary>
public interface IReducer<TKey, in TValue>
{
    /// <summary>Reduces a group.</summary>
    /// <param name="values">The values, streamed. They can be read once, because they may exceed the memory.</param>
    void Reduce(TKey key, IEnumerable<TValue> values, IReduceContext context);

    /// <summary>Called once after the task's last group. It may write further output; by default it does nothing.</summary>
    void Finish(IReduceContext context)
    {
    }
}

/// <summary>Shrinks the values of a key before they leave a map task; the result must not depend on whether and how often that happens.</summary>
public interface ICombiner<TKey, TValue>
{
    /// <summary>Combines some of the key's values into one.</summary>
    TValue Combine(TKey key, IEnumerable<TValue> values);
}

/// <summary>Takes a reduce task's output.</summary>
public interface IReduceContext : ITaskContext
{
    /// <summary>
    /// Writes a record of the output, each part as text: strings and <c>byte[]</c> as they are, everything else as the invariant culture
    /// writes it. Collections, records and tuples with collections, and objects without a <c>ToString</c> of their own become JSON.
    /// </summary>
    void Write<TOutputKey, TOutputValue>(TOutputKey key, TOutputValue value);
}
