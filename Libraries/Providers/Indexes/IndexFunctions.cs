using Orleans.Storage;
using Quorleans.Clerk;
using Quorleans.KeyValue;
using Quorleans.Providers.Rewriting;
using Quorleans.Providers.Storage;
using Quorleans.Providers.Storage.Json;

namespace Quorleans.Providers.Indexes;

/// <summary>The functions of the indexes that a provider declares.</summary>
internal sealed class IndexFunctions(
    IReadOnlyDictionary<IndexDefinition, GrainIndex> declared, IGrainStorageSerializer serializer, KeyValueLimits limits)
{
    /// <summary>The number of indexes of one state, at most.</summary>
    public const int MaxIndexes = 8;

    // For the record, the guard, the sections, the write time, and the pending marks.
    private const int OtherOperations = 16;

    // An entry, the comparison and the change of a claim, and the mark of a duplicate.
    private const int UniqueOperations = 4;

    public IReadOnlyDictionary<IndexDefinition, GrainIndex> Declared => declared;

    // One transaction must be able to replace all values.
    private int MaxWeight => (limits.MaxTransactionOperations - OtherOperations) / 2;

    /// <summary>The values of a state that is about to be written; null if it has no declared index.</summary>
    /// <exception cref="QuorleansStorageException">A function has failed, or there are too many values.</exception>
    public Dictionary<IndexDefinition, string[]>? Evaluate(StateKey key, object? state)
    {
        if (declared.Count == 0) return null;
        Dictionary<IndexDefinition, string[]>? values = null;
        int room = MaxWeight;
        foreach ((IndexDefinition definition, GrainIndex index) in declared)
        {
            if (!definition.Covers(key)) continue;
            try
            {
                (values ??= [])[definition] = ValuesOf(index, state, ref room);
            }
            catch (Exception e) when (e is not OutOfMemoryException)
            {
                throw new QuorleansStorageException(ClerkError.Invalid, OperationOutcome.DidNotHappen,
                    $"Cannot write {key}: the {index} has failed. {Describe(e)} The state was not written.");
            }
        }

        return values;
    }

    /// <summary>The definition of an index. That of a declared one stays the same after a Hot Reload.</summary>
    public IndexDefinition DefinitionOf(StateKeys keys, GrainIndex index) =>
        declared.FirstOrDefault(one => one.Value == index).Key ?? IndexDefinition.Of(keys, index, serializer);

    /// <summary>Prepares <see cref="TryEvaluate"/> for a state that a newer build may have written.</summary>
    /// <param name="queried">The index of a query, which a client does not declare; null for the declared ones.</param>
    public ValueTask LearnAsync(StateKey key, GrainIndex? queried, ReadOnlyMemory<byte> content, CancellationToken cancellationToken) =>
        serializer is StateJsonSerializer own && (queried ?? declared.FirstOrDefault(one => one.Key.Covers(key)).Value) is { } index
            ? own.LearnAsync(BinaryData.FromBytes(content), index.StateType, cancellationToken)
            : default;

    /// <summary>Computes the values of a stored state.</summary>
    /// <param name="key">The state's key.</param>
    /// <param name="index">The index.</param>
    /// <param name="content">The serialized state.</param>
    /// <param name="failure">The reason why the state cannot be deserialized or indexed.</param>
    /// <returns>Null after a failure.</returns>
    public string[]? TryEvaluate(StateKey key, GrainIndex index, ReadOnlyMemory<byte> content, out string? failure)
    {
        failure = null;
        int room = MaxWeight;
        try
        {
            object? state = index.Deserialize(serializer, content);
            string[] values = ValuesOf(index, state, ref room);

            // A state with more entries than a write may have could not be cleared in one transaction.
            int used = 0;
            foreach ((IndexDefinition definition, GrainIndex other) in declared.TakeWhile(earlier => earlier.Value.Name != index.Name
                || !earlier.Key.Covers(key)))
            {
                if (definition.Covers(key)) used += WeightOf(other, state);
            }

            return used <= room ? values : throw TooManyValues();
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            failure = Describe(e);
            return null;
        }
    }

    /// <summary>Computes the values of a state that a query has read.</summary>
    /// <returns>Null after a failure.</returns>
    public string[]? TryValuesOf(GrainIndex index, object? state, out string? failure)
    {
        failure = null;
        int room = MaxWeight;
        try
        {
            return ValuesOf(index, state, ref room);
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            failure = Describe(e);
            return null;
        }
    }

    /// <summary>Gives a state the indexed values that its record lacks, if each read makes up other ones.</summary>
    /// <remarks>An example is a new member with <c>Guid.NewGuid()</c>. No later read would have its entry's value.</remarks>
    /// <param name="values">The result of <see cref="TryEvaluate"/> for the content.</param>
    /// <returns>The content to store with the entries; null if the stored one is enough, or no other would help.</returns>
    public async Task<ReadOnlyMemory<byte>?> CompleteAsync(
        StateKey key, GrainIndex index, ReadOnlyMemory<byte> content, string[] values, long mostBytes, CancellationToken cancellationToken)
    {
        if (HasValues(content, values)) return null;
        try
        {
            content = await index.RewriteAsync(serializer, content, mostBytes, cancellationToken).ConfigureAwait(false);
        }
        catch (Exception e) when (StateClass.IsRefusal(e))
        {
            // The grain could not write this state either.
            return null;
        }

        bool isStable = TryEvaluate(key, index, content, out _) is { } stored && HasValues(content, stored);
        if (!isStable || content.Length > mostBytes) return null;
        if (serializer is StateJsonSerializer { Recorder: { } recorder })
            await recorder.BeforeWriteAsync(index.GrainType, index.StateType, cancellationToken).ConfigureAwait(false);
        return content;

        bool HasValues(ReadOnlyMemory<byte> state, string[] expected) =>
            TryEvaluate(key, index, state, out _)?.SequenceEqual(expected) == true;
    }

    private static string Describe(Exception e) => $"{e.GetType().Name}: {e.Message.TrimEnd('.')}.";

    // An index that fails for a state gets no entries of it.
    private int WeightOf(GrainIndex index, object? state)
    {
        int room = MaxWeight;
        try
        {
            ValuesOf(index, state, ref room);
            return MaxWeight - room;
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            return 0;
        }
    }

    private InvalidOperationException TooManyValues() => new($"A state has at most {MaxWeight} values in all of its indexes, "
        + $"and a unique value counts as {UniqueOperations}. Index fewer values, or split the state.");

    private string[] ValuesOf(GrainIndex index, object? state, ref int room)
    {
        SortedSet<string> values = new(StringComparer.Ordinal);
        foreach (string value in state is null ? [] : index.ValuesOf(state))
        {
            if (values.Add(value) && (room -= index.IsUnique ? UniqueOperations : 1) < 0) throw TooManyValues();
        }

        return [.. values];
    }
}
