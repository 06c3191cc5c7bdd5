using System.ComponentModel;
using Orleans.Storage;
using Quorleans.Clerk;
using Quorleans.KeyValue;
using Quorleans.Providers.States;
using Quorleans.Providers.Storage;

namespace Quorleans.Providers.Indexes;

/// <summary>An index as the catalog describes it, for an operator's lookups. It lacks the function, so it needs no state class.</summary>
internal sealed class StoredIndex : GrainIndex
{
    private readonly IndexDefinition _definition;
    private readonly StateScope _scope;

    private StoredIndex(IndexDefinition definition, StateScope scope, GrainType type)
        : base(definition.Name, type.ToString()!, definition.ReadStateName())
    {
        (_definition, _scope, Version, IsUnique) = (definition, scope, definition.Version, definition.IsUnique);
    }

    /// <summary>See <see cref="IndexDefinition.Except"/>.</summary>
    public string Conversions => _definition.Except;

    internal override Type StateType => typeof(object);

    internal override string ValueType => _definition.ValueType;

    /// <summary>The indexes of a grain type, without those of expiry.</summary>
    public static async Task<StoredIndex[]> ListAsync(IClerk clerk, StateScope scope, GrainType type, CancellationToken cancellationToken)
    {
        Catalog catalog = await new CatalogStore(clerk).LoadAsync(cancellationToken).ConfigureAwait(false);
        return
        [
            .. from index in catalog.Indexes
               where !index.Definition.IsExpiry && index.Definition.Prefix == IndexKeys.Text(StateCatalog.PrefixOf(scope, type))
               orderby index.Definition.Name
               select new StoredIndex(index.Definition, scope, type),
        ];
    }

    /// <summary>Finds one page of grains by values that a user has typed.</summary>
    /// <param name="clerk">A Clerk for system keys.</param>
    /// <param name="providers">The process's providers. One that declares the index also finds pending states and enums by name.</param>
    /// <param name="typed">One value, or the lowest and the highest one. An empty bound is open.</param>
    /// <exception cref="ArgumentException">A text is no value of this index, or the token belongs to another query.</exception>
    /// <exception cref="IndexNotReadyException">The index cannot answer completely.</exception>
    public Task<GrainPage<GrainId>> FindAsync(
        IClerk clerk, IEnumerable<StateIndexes> providers, (string Lowest, string Highest) typed, int limit, string? continuation,
        CancellationToken cancellationToken)
    {
        StateIndexes indexes = providers.FirstOrDefault(provider => provider.Functions.Declared.ContainsKey(_definition))
            ?? new(clerk, KeyValueLimits.Default, new StateStore(clerk, KeyValueLimits.Default, int.MaxValue), _scope, new(), []);
        GrainIndex index = indexes.Functions.Declared.GetValueOrDefault(_definition) ?? this;
        Type? type = index.GetType().GenericTypeArguments is [_, var declared] ? declared : Type.GetType($"System.{ValueType}");
        return indexes.Queries.FindAsync(
            index, Encode(typed.Lowest) ?? "", Encode(typed.Highest) is { } last ? last + IndexKeys.AfterValue : null, limit, continuation,
            cancellationToken);

        string? Encode(string text) => text.Length == 0 ? null
            : typed.Lowest == typed.Highest ? IndexValue.Encode(Parse(text, type)) : IndexValue.EncodeBound(Parse(text, type));
    }

    internal override IEnumerable<string> ValuesOf(object state) => throw new NotSupportedException();

    internal override object? Deserialize(IGrainStorageSerializer serializer, ReadOnlyMemory<byte> content) =>
        throw new NotSupportedException();

    private object Parse(string text, Type? type)
    {
        // A grain id is indexed as its text.
        if (type is null || ValueType is nameof(String) or nameof(GrainId)) return text;
        try
        {
            return TypeDescriptor.GetConverter(type).ConvertFromInvariantString(text) ?? throw new FormatException();
        }
        catch (Exception e) when (e is FormatException or ArgumentException or OverflowException)
        {
            throw new ArgumentException($"The {this} has values of the type {ValueType}, and '{text}' is none.", e);
        }
    }
}
