using System.Reflection;
using Orleans.Storage;
using Quorleans.Providers.Indexes;
using Quorleans.Providers.Storage.Json;
using Quorleans.Providers.Storage.Json.Changes;

namespace Quorleans.Providers;

/// <summary>An index of grain states. <see cref="GrainIndex{TState, TValue}"/> declares one.</summary>
public abstract class GrainIndex
{
    private protected GrainIndex(string name, string grainType, string stateName, string[] partTypes)
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        ArgumentException.ThrowIfNullOrEmpty(grainType);
        ArgumentNullException.ThrowIfNull(stateName);
        (Name, GrainType, StateName) = (name, GrainType.Create(grainType), stateName);
        PartTypes = partTypes;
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
    /// Whether queries return the highest values first. A list with both directions needs two indexes. A change builds the index again.
    /// Default: false.
    /// </summary>
    public bool IsDescending { get; init; }

    /// <summary>
    /// The version of the index's function. Change it whenever the function returns other values for a state. The index is then built
    /// again. Default: 1.
    /// </summary>
    public int Version { get; init; } = 1;

    internal abstract Type StateType { get; }

    /// <summary>The module with the code of its function.</summary>
    internal virtual Module Module => StateType.Module;

    /// <summary>The names of the types of a tuple's parts, or of the single type.</summary>
    internal string[] PartTypes { get; }

    internal string ValueType => IndexTypes.Format(PartTypes, IsDescending);

    internal IndexLayout Layout => new(PartTypes.Length > 1, IsDescending);

    /// <inheritdoc/>
    public override string ToString() => $"index '{Name}' of {GrainType}/{StateName}";

    /// <summary>Removes from an encoded value the differences between the versions of Quorleans that may have stored it.</summary>
    internal string Comparable(string value) => ValueType == nameof(DateTime) ? IndexValue.WithoutZoneOfExtremes(value) : value;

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
/// It may also be a tuple of 2 to 5 of these. A part of a tuple may be null, which is below all other values.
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
        : base(name, grainType, stateName, [.. IndexTypes.PartsOf(typeof(TValue)).Select(IndexValue.NameOf)])
    {
        ArgumentNullException.ThrowIfNull(values);
        _values = values;
    }

    internal override Type StateType => typeof(TState);

    internal override Module Module => _values.Method.Module;

    internal override IEnumerable<string> ValuesOf(object state) =>
        (_values((TState)state) ?? []).Where(static value => value is not null).Select(value => Layout.Encode(value!));

    internal override object? Deserialize(IGrainStorageSerializer serializer, ReadOnlyMemory<byte> content) =>
        serializer.Deserialize<TState>(BinaryData.FromBytes(content));

    internal override async ValueTask<ReadOnlyMemory<byte>> RewriteAsync(
        IGrainStorageSerializer serializer, ReadOnlyMemory<byte> content, long mostBytes, CancellationToken cancellationToken)
    {
        (TState? state, RecordTree? record) = await serializer.ReadAsync<TState>(content, cancellationToken).ConfigureAwait(false);
        return serializer.WriteAgain(state, record, mostBytes);
    }
}
