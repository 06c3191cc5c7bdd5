using Orleans.Storage;
using Quorleans.Providers.Indexes;
using Quorleans.Providers.Storage.Json;
using Quorleans.Providers.Storage.Json.Changes;

namespace Quorleans.Providers;

/// <summary>An index of grain states. <see cref="GrainIndex{TState, TValue}"/> declares one.</summary>
public abstract class GrainIndex
{
    private protected GrainIndex(string name, string grainType, string stateName)
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        ArgumentException.ThrowIfNullOrEmpty(grainType);
        ArgumentNullException.ThrowIfNull(stateName);
        (Name, GrainType, StateName) = (name, GrainType.Create(grainType), stateName);
    }

    /// <summary>The index's name, which no other index of the same state has.</summary>
    public string Name { get; }

    /// <summary>The type of the grains.</summary>
    public GrainType GrainType { get; }

    /// <summary>The name of the indexed state within each grain.</summary>
    public string StateName { get; }

    /// <summary>
    /// Whether a write fails with <see cref="UniqueIndexException"/> if another grain has one of its values. Default: false.
    /// </summary>
    public bool IsUnique { get; init; }

    /// <summary>
    /// The version of the index's function. Change it whenever the function returns other values for a state. The index is then built
    /// again. Default: 1.
    /// </summary>
    public int Version { get; init; } = 1;

    internal abstract Type StateType { get; }

    internal abstract string ValueType { get; }

    /// <inheritdoc/>
    public override string ToString() => $"index '{Name}' of {GrainType}/{StateName}";

    /// <summary>The encoded values of a state, lazily.</summary>
    internal abstract IEnumerable<string> ValuesOf(object state);

    internal abstract object? Deserialize(IGrainStorageSerializer serializer, ReadOnlyMemory<byte> content);

    /// <summary>Reads a state, and serializes it again.</summary>
    internal virtual ValueTask<ReadOnlyMemory<byte>> RewriteAsync(
        IGrainStorageSerializer serializer, ReadOnlyMemory<byte> content, long mostBytes, CancellationToken cancellationToken) =>
        new(content);
}

/// <summary>
/// An index that finds grains by values of their states. Register it with <c>AddQuorleansIndex</c>, and query it with
/// <see cref="GrainStates"/>.
/// <code>
/// GrainIndex&lt;Order, string&gt; byCustomer = new("customer", grainType: "order", stateName: "state", order => [order.Customer]);
/// </code>
/// </summary>
/// <typeparam name="TState">The type of the state.</typeparam>
/// <typeparam name="TValue">
/// The type of the values: text, a number, <see cref="bool"/>, an enum, <see cref="Guid"/>, <see cref="GrainId"/>, a date or a time.
/// </typeparam>
public sealed class GrainIndex<TState, TValue> : GrainIndex
{
    private readonly Func<TState, IEnumerable<TValue?>> _values;

    /// <summary>Declares an index.</summary>
    /// <param name="grainType">The type of the grains: <c>order</c> for the class <c>OrderGrain</c>, or its <c>[GrainType]</c>.</param>
    /// <param name="stateName">The name in <c>[PersistentState]</c>; <c>state</c> for a <c>Grain&lt;T&gt;</c>.</param>
    /// <param name="values">Returns zero or more values of a state, and depends on nothing else. Null is no value.</param>
    /// <exception cref="NotSupportedException">Values of the type <typeparamref name="TValue"/> cannot be indexed.</exception>
    public GrainIndex(string name, string grainType, string stateName, Func<TState, IEnumerable<TValue?>> values)
        : base(name, grainType, stateName)
    {
        ArgumentNullException.ThrowIfNull(values);
        (_values, ValueType) = (values, IndexValue.NameOf(typeof(TValue)));
    }

    internal override Type StateType => typeof(TState);

    internal override string ValueType { get; }

    internal override IEnumerable<string> ValuesOf(object state) =>
        (_values((TState)state) ?? []).Where(static value => value is not null).Select(static value => IndexValue.Encode(value!));

    internal override object? Deserialize(IGrainStorageSerializer serializer, ReadOnlyMemory<byte> content) =>
        serializer.Deserialize<TState>(BinaryData.FromBytes(content));

    internal override async ValueTask<ReadOnlyMemory<byte>> RewriteAsync(
        IGrainStorageSerializer serializer, ReadOnlyMemory<byte> content, long mostBytes, CancellationToken cancellationToken)
    {
        (TState? state, RecordTree? record) = await serializer.ReadAsync<TState>(content, cancellationToken).ConfigureAwait(false);
        return serializer.WriteAgain(state, record, mostBytes);
    }
}
