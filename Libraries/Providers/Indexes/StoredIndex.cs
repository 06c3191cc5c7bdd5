using System.ComponentModel;
using System.Text.Json;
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
        : base(definition.Name, type.ToString()!, definition.ReadStateName(), IndexTypes.ParseParts(definition.ValueType))
    {
        (_definition, _scope, Version, IsUnique) = (definition, scope, definition.Version, definition.IsUnique);
        IsDescending = IndexTypes.IsDescending(definition.ValueType);
    }

    /// <summary>See <see cref="IndexDefinition.Except"/>.</summary>
    public string Conversions => _definition.Except;

    internal override Type StateType => typeof(object);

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
    /// <param name="typed">
    /// One value, or the lowest and the highest one. An empty bound is open. For tuples it is the first part, or a JSON array of parts.
    /// </param>
    /// <exception cref="ArgumentException">A text is no value of this index, or the token belongs to another query.</exception>
    /// <exception cref="IndexNotReadyException">The index cannot answer completely.</exception>
    public Task<GrainPage<GrainId>> FindAsync(
        IClerk clerk, IEnumerable<StateIndexes> providers, (string Lowest, string Highest) typed, int limit, string? continuation,
        CancellationToken cancellationToken)
    {
        StateIndexes indexes = providers.FirstOrDefault(provider => provider.Functions.Declared.ContainsKey(_definition))
            ?? new(clerk, KeyValueLimits.Default, new StateStore(clerk, KeyValueLimits.Default, int.MaxValue), _scope, new(), []);
        GrainIndex index = indexes.Functions.Declared.GetValueOrDefault(_definition) ?? this;
        Type?[] types = [.. PartTypes.Select(static name => Type.GetType($"System.{name}"))];
        if (index.GetType().GenericTypeArguments is [_, var declared]) types = IndexTypes.PartsOf(declared);
        object?[]? lowest = ParseParts(typed.Lowest, types);
        EntryRange range = lowest is not null && typed.Lowest == typed.Highest
            ? Layout.EqualTo("", lowest)
            : Layout.Within("", new GrainIndexRange<object?[]> { From = lowest, Through = ParseParts(typed.Highest, types) });
        return indexes.Queries.FindAsync(index, range.From, range.To, limit, continuation, cancellationToken);
    }

    internal override IEnumerable<string> ValuesOf(object state) => throw new NotSupportedException();

    internal override object? Deserialize(IGrainStorageSerializer serializer, ReadOnlyMemory<byte> content) =>
        throw new NotSupportedException();

    private object?[]? ParseParts(string text, Type?[] types)
    {
        if (text.Length == 0) return null;
        if (!Layout.IsTuple || !text.StartsWith('[')) return [Parse(text, types[0])];
        string advice = $"The {this} has values of the type {ValueType}. Enter the first part, or a JSON array of the first parts.";
        try
        {
            using JsonDocument parts = JsonDocument.Parse(text);
            if (parts.RootElement.GetArrayLength() > types.Length) throw new ArgumentException(advice);
            return [.. parts.RootElement.EnumerateArray().Zip(types, ParsePart)];
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            throw new ArgumentException(advice, e);
        }
    }

    private object? ParsePart(JsonElement part, Type? type) => part.ValueKind == JsonValueKind.Null ? null : Parse(part.ToString(), type);

    private object Parse(string text, Type? type)
    {
        // A grain id is indexed as its text.
        if (type is null || IndexValue.NameOf(type) is nameof(String) or nameof(GrainId)) return text;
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
