using System.Collections;
using System.Collections.Concurrent;
using System.Collections.Frozen;
using System.Collections.Immutable;
using System.Collections.ObjectModel;
using System.Reflection;
using Newtonsoft.Json.Serialization;

namespace Quorleans.Providers.Storage.Json;

/// <summary>Creates, fills and inspects a generic collection whose type is known only at run time.</summary>
internal abstract class CollectionShape
{
    /// <summary>The type of a dictionary's keys; null for other collections.</summary>
    public Type? KeyType { get; private set; }

    /// <summary>The type of the items, or of a dictionary's values.</summary>
    public Type ItemType { get; private set; } = typeof(object);

    /// <summary>Whether Json.NET cannot convert the keys to names and back, so that a name holds the key's JSON.</summary>
    public bool HasComplexKeys { get; private set; }

    /// <summary>Whether <see cref="CollectionReader"/> reads the type. It knows .NET's collections; Json.NET reads the others.</summary>
    public abstract bool IsKnown { get; }

    /// <summary>Whether the type is one of .NET's collections that are created empty and then filled.</summary>
    public abstract bool IsFilledLater { get; }

    /// <summary>Whether it is a set or a dictionary, which keeps only one of several equal keys.</summary>
    public abstract bool HasUniqueKeys { get; }

    /// <summary>Whether it is an application's subclass of such a collection of .NET, and leaves the JSON as it is.</summary>
    public bool IsPlainSubclass { get; private set; }

    /// <summary>Describes a type; returns null if it is no generic collection.</summary>
    public static CollectionShape? Create(Type type, StateModel model)
    {
        JsonContract contract = model.ResolveContract(type);
        (Type? key, Type? item) = contract switch
        {
            JsonDictionaryContract { DictionaryKeyType: not null } map => (map.DictionaryKeyType, map.DictionaryValueType),
            JsonArrayContract list => (null, list.CollectionItemType),
            _ => default((Type?, Type?)),
        };
        if (item is null) return null;
        Type generic = key is null ? typeof(SequenceShape<>).MakeGenericType(item) : typeof(DictionaryShape<,>).MakeGenericType(key, item);
        CollectionShape shape = (CollectionShape)Activator.CreateInstance(generic, contract)!;
        (shape.KeyType, shape.ItemType, shape.HasComplexKeys) = (key, item, key is not null && IsComplex(key, model));
        shape.IsPlainSubclass = shape is { HasUniqueKeys: true, HasComplexKeys: false } && OnlyInherits(contract);
        return shape;
    }

    /// <summary>The number of a collection's items.</summary>
    public abstract int CountOf(object collection);

    /// <summary>Refuses a read that has merged items, because the next write would store the loss.</summary>
    public void RequireCount(object collection, int stored)
    {
        int count = CountOf(collection);
        if (count >= stored) return;
        throw new StateRefusedException($"It has equal items, of which only one would remain: {count} of {stored} in all. If its comparer "
            + "or its items' Equals has changed, undo that.");
    }

    /// <summary>The comparer of a set or dictionary; null for the default one.</summary>
    public abstract object? ComparerOf(object collection);

    /// <summary>The suffix of a collection's <c>$id</c> that names its comparer, or an empty text.</summary>
    public abstract string TagOf(object collection);

    /// <summary>Creates an empty collection; or, unless <see cref="IsFilledLater"/>, a list for <see cref="Finish"/>.</summary>
    public abstract object Begin(object? comparer);

    /// <summary>Returns the collection, after the result of <see cref="Begin"/> was filled.</summary>
    public abstract object Finish(object filled, object? comparer);

    /// <summary>Replaces the items of a collection with those of another. Returns false if it cannot be changed.</summary>
    public abstract bool TryRefill(object? collection, object? items);

    /// <summary>Whether a set or dictionary finds one of its own keys. It does not if the key has changed since it was added.</summary>
    public abstract bool Finds(object collection, object key);

    /// <summary>Adds an item to the result of <see cref="Begin"/>.</summary>
    public abstract void Add(object target, object? item);

    /// <summary>Adds an entry to the result of <see cref="Begin"/> for a dictionary.</summary>
    public virtual void Put(object target, object key, object? value) => throw new NotSupportedException();

    /// <summary>The entries of a dictionary.</summary>
    public virtual IEnumerable<DictionaryEntry> Entries(object dictionary) => throw new NotSupportedException();

    /// <summary>For a stack: creates it from its items, of which the first is the top. Null for other collections.</summary>
    public virtual Func<object, object>? StackCreator => null;

    /// <summary>For the usual sequences that are not <see cref="IsKnown"/>: creates one from a list. Null for other types.</summary>
    public virtual Func<object, object>? FromList => null;

    private static bool OnlyInherits(JsonContract contract)
    {
        if (contract is not { DefaultCreator: not null, DefaultCreatorNonPublic: false }) return false;
        Type[] own = [.. MemberReflection.Hierarchy(contract.UnderlyingType).SkipWhile(StateModel.IsFramework)];
        if (own is not [{ BaseType.IsGenericType: true }, ..]) return false;
        return !own.SelectMany(static level => level.GetMembers(MemberReflection.Declared).Append(level))
            .SelectMany(static member => member.CustomAttributes).Any(PlainTypes.ChangesJson);
    }

    private static bool IsComplex(Type key, StateModel model) =>
        model.ResolveContract(key) is not (JsonPrimitiveContract or JsonStringContract) && !key.IsAssignableFrom(typeof(string))
        && (key.GetMethod("op_Implicit", [typeof(string)]) ?? key.GetMethod("op_Explicit", [typeof(string)])) is null;
}

/// <summary>A collection of items that are compared by keys.</summary>
internal abstract class CollectionShape<TItem, TKey> : CollectionShape
{
    private readonly Type _type;
    private readonly Func<object>? _createEmpty;
    private readonly Func<List<TItem>, object?, object>? _build;
    private readonly PropertyInfo? _comparer;

    /// <summary>Describes a type.</summary>
    /// <param name="contract">Its default contract.</param>
    /// <param name="build">Creates a read-only collection from its items and its comparer; null for other types.</param>
    protected CollectionShape(JsonContract contract, Func<List<TItem>, object?, object>? build)
    {
        (_type, _build) = (contract.UnderlyingType, build);
        _comparer = Array.Find(_type.GetProperties(), static property => property.Name is "Comparer" or "KeyComparer");
        bool isFramework = StateModel.IsFramework(_type) && _type.IsGenericType && _type.GetGenericTypeDefinition().IsPublic;
        if (isFramework && !_type.IsInterface && contract.DefaultCreator?.Invoke() is ICollection<TItem> { IsReadOnly: false })
            _createEmpty = contract.DefaultCreator;
        IsKnown = isFramework && (_type.IsInterface || _createEmpty is not null || build is not null);
    }

    /// <inheritdoc/>
    public override bool IsKnown { get; }

    /// <inheritdoc/>
    public override bool IsFilledLater => _createEmpty is not null;

    /// <inheritdoc/>
    public override bool HasUniqueKeys => KeyType is not null || _comparer is not null;

    /// <inheritdoc/>
    public override int CountOf(object collection) => ((IEnumerable<TItem>)collection).Count();

    /// <inheritdoc/>
    public override object? ComparerOf(object collection)
    {
        object? comparer = _comparer?.GetValue(collection);
        return ReferenceEquals(comparer, EqualityComparer<TKey>.Default) || ReferenceEquals(comparer, Comparer<TKey>.Default)
            ? null
            : comparer;
    }

    /// <inheritdoc/>
    public override string TagOf(object collection) =>
        IsFilledLater && _comparer is not null && typeof(TKey) == typeof(string) ? ComparerTags.Of(ComparerOf(collection)) : "";

    /// <inheritdoc/>
    public override object Begin(object? comparer) =>
        _createEmpty is null ? new List<TItem>()
        : comparer is null || _comparer is null ? _createEmpty() : Activator.CreateInstance(_type, comparer)!;

    /// <inheritdoc/>
    public override void Add(object target, object? item) => ((ICollection<TItem>)target).Add((TItem)item!);

    /// <inheritdoc/>
    public override object Finish(object filled, object? comparer) => _build?.Invoke((List<TItem>)filled, comparer) ?? filled;

    /// <inheritdoc/>
    public override bool TryRefill(object? collection, object? items)
    {
        if (collection is not ICollection<TItem> { IsReadOnly: false } target) return false;
        if (ReferenceEquals(collection, items)) return true;
        TItem[] copy = items is null ? [] : [.. (IEnumerable<TItem>)items];
        if (target.Count > 0) target.Clear();
        foreach (TItem item in copy) target.Add(item);
        if (HasUniqueKeys) RequireCount(target, copy.Length);
        return true;
    }
}

/// <summary>A list, set, queue or stack.</summary>
internal sealed class SequenceShape<T>(JsonContract contract) : CollectionShape<T, T>(contract, BuilderOf(contract.UnderlyingType))
{
    /// <inheritdoc/>
    public override Func<object, object>? StackCreator { get; } = contract.UnderlyingType switch
    {
        Type type when type == typeof(Stack<T>) => static items => new Stack<T>(Reverse(items)),
        Type type when type == typeof(ConcurrentStack<T>) => static items => new ConcurrentStack<T>(Reverse(items)),
        Type type when type == typeof(ImmutableStack<T>) => static items => ImmutableStack.CreateRange(Reverse(items)),
        _ => null,
    };

    /// <inheritdoc/>
    public override Func<object, object>? FromList { get; } = contract.UnderlyingType switch
    {
        Type type when type == typeof(T[]) => static items => ((List<T>)items).ToArray(),
        Type type when type == typeof(Queue<T>) => static items => new Queue<T>((List<T>)items),
        Type type when type == typeof(Stack<T>) => static items => new Stack<T>(Reverse(items)),
        Type type when type == typeof(ReadOnlyCollection<T>) => static items => ((List<T>)items).AsReadOnly(),
        Type type when type == typeof(ImmutableArray<T>) => static items => ((List<T>)items).ToImmutableArray(),
        Type type when type == typeof(ImmutableList<T>) => static items => ((List<T>)items).ToImmutableList(),
        _ => null,
    };

    /// <inheritdoc/>
    public override bool Finds(object collection, object key) => collection is not ISet<T> set || set.Contains((T)key);

    private static IEnumerable<T> Reverse(object items) => ((IEnumerable<T>)items).Reverse();

    private static Func<List<T>, object?, object>? BuilderOf(Type type) =>
        type == typeof(ImmutableHashSet<T>) ? static (items, comparer) => items.ToImmutableHashSet((IEqualityComparer<T>?)comparer)
        : type == typeof(ImmutableSortedSet<T>) ? static (items, comparer) => items.ToImmutableSortedSet((IComparer<T>?)comparer)
        : type == typeof(FrozenSet<T>) ? static (items, comparer) => items.ToFrozenSet((IEqualityComparer<T>?)comparer)
        : null;
}

/// <summary>A dictionary.</summary>
internal sealed class DictionaryShape<TKey, TValue>(JsonContract contract)
    : CollectionShape<KeyValuePair<TKey, TValue>, TKey>(contract, BuilderOf(contract.UnderlyingType))
    where TKey : notnull
{
    private static readonly FieldInfo? Wrapped = Array.Find(
        MemberReflection.Fields(typeof(ReadOnlyDictionary<TKey, TValue>)), static f => f.FieldType == typeof(IDictionary<TKey, TValue>));

    /// <inheritdoc/>
    public override object? ComparerOf(object collection) =>
        collection is ReadOnlyDictionary<TKey, TValue> && Wrapped?.GetValue(collection) is Dictionary<TKey, TValue> inner
            ? ReferenceEquals(inner.Comparer, EqualityComparer<TKey>.Default) ? null : inner.Comparer
            : base.ComparerOf(collection);

    /// <inheritdoc/>
    public override bool Finds(object collection, object key) =>
        collection is not IReadOnlyDictionary<TKey, TValue> dictionary || dictionary.ContainsKey((TKey)key);

    /// <inheritdoc/>
    public override void Put(object target, object key, object? value)
    {
        if (target is IDictionary<TKey, TValue> dictionary) dictionary[(TKey)key] = (TValue)value!;
        else ((List<KeyValuePair<TKey, TValue>>)target).Add(new((TKey)key, (TValue)value!));
    }

    /// <inheritdoc/>
    public override IEnumerable<DictionaryEntry> Entries(object dictionary) =>
        ((IEnumerable<KeyValuePair<TKey, TValue>>)dictionary).Select(static entry => new DictionaryEntry(entry.Key, entry.Value));

    private static Func<List<KeyValuePair<TKey, TValue>>, object?, object>? BuilderOf(Type type) =>
        type == typeof(ImmutableDictionary<TKey, TValue>) ? static (items, keys) => items.ToImmutableDictionary(Hashing(keys))
        : type == typeof(FrozenDictionary<TKey, TValue>) ? static (items, keys) => items.ToFrozenDictionary(Hashing(keys))
        : type == typeof(ReadOnlyDictionary<TKey, TValue>) ? static (items, keys) => items.ToDictionary(Hashing(keys)).AsReadOnly()
        : type == typeof(ImmutableSortedDictionary<TKey, TValue>)
            ? static (items, keys) => items.ToImmutableSortedDictionary((IComparer<TKey>?)keys)
        : null;

    private static IEqualityComparer<TKey>? Hashing(object? comparer) => (IEqualityComparer<TKey>?)comparer;
}
