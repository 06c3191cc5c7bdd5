using System.Collections;
using System.Dynamic;
using System.Reflection;
using System.Runtime.CompilerServices;

namespace Quorleans.Providers.Storage.Json;

/// <summary>A place in which a state and its copy differ. It has no values, because messages reach logs and clients.</summary>
/// <param name="Problem">The predicate of a sentence about the member.</param>
/// <param name="Path">The members and indexes that lead to it, such as <c>.Orders[2].Price</c>.</param>
internal sealed record Difference(string Problem, string Path = "")
{
    /// <summary>The same difference, seen from the object that has the member or item.</summary>
    public Difference In(string step) => this with { Path = step + Path };
}

/// <summary>Compares one state with the copy that was read from its JSON.</summary>
internal sealed partial class StateComparison(StateModel model)
{
    private static readonly Difference Changed = new("would be read back with another value");

    // The copy may have two objects for one of the state, such as a shared array.
    private readonly HashSet<(object, object)> _visited = new(new PairComparer());

    /// <summary>Whether a compared value had an <c>[OnDeserialized]</c> method.</summary>
    public bool MetCallback { get; private set; }

    // Set for values that Orleans' serializer has made. They have only the fields that it keeps.
    private bool IsOfOrleans { get; init; }

    /// <summary>Returns the first difference, or null.</summary>
    public Difference? Compare(object? state, object? copy)
    {
        if (ReferenceEquals(state, copy)) return null;
        if (state is null) return new Difference("is null, but would be read back with a value");
        if (copy is null) return new Difference("would be read back as null");
        if (state is IAddressable grain && copy is IAddressable other) return grain.GetGrainId() == other.GetGrainId() ? null : Changed;
        if (JsonValues.IsValue(state)) return JsonValues.AreEqual(state, copy) ? null : Changed;
        if (state is not ExpandoObject variables || copy is not ExpandoObject read) return CompareByPlan(state, copy);
        ObserveVariables(variables, read);
        return null;
    }

    private Difference? CompareByPlan(object state, object copy)
    {
        Type type = state.GetType();
        ComparisonPlan plan = model.PlanOf(type);
        if (plan.Method == ComparedBy.Equality && AreEqual(state, copy)) return null;
        if (type != copy.GetType() && StateTypeNames.Substitute(type) != StateTypeNames.Substitute(copy.GetType()))
            return new Difference($"is of type {type.Name}, but would be read back as {copy.GetType().Name}");
        if (plan.Method == ComparedBy.Equality) return Changed;
        if (plan is { Method: ComparedBy.None, CodecFields: [] })
        {
            ObserveOpaque(state, copy);
            return null;
        }

        if (!type.IsValueType && !_visited.Add((state, copy))) return null;
        MetCallback |= plan.HasCallback;
        // The default of ImmutableArray cannot be enumerated.
        if (plan.Method == ComparedBy.Items && type.IsValueType && state.Equals(copy)) return null;
        Difference? difference = plan.Method switch
        {
            ComparedBy.Members => CompareMembers(model.MembersOf(type), state, copy) ?? CompareUnstored(plan.Fields, state, copy),
            ComparedBy.Items => CompareCollections((IEnumerable)state, (IEnumerable)copy, plan)
                ?? CompareFields(plan.Fields, state, copy),
            _ => CompareFields(plan.Fields, state, copy),
        };
        if (difference is not null || plan.CodecFields.Length == 0) return difference;
        return IsOfOrleans ? CompareFields(plan.CodecFields, state, copy) : CompareByCodec(plan.CodecFields, state, copy);
    }

    private Difference? CompareByCodec(MemberInfo[] fields, object state, object copy)
    {
        byte[] expected;
        try
        {
            expected = model.Binary.SerializeToArray(state);
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // Orleans keeps nothing of this value.
            return null;
        }

        byte[] actual = model.Binary.SerializeToArray(copy);
        if (expected.AsSpan().SequenceEqual(actual)) return null;

        // Equal values have other bytes if they share other objects. A field that differs between two reads of one value is no state.
        object first = Read(expected), second = Read(expected), other = Read(actual);
        return fields.Where(field => Differ(field, second) is null).Select(field => Differ(field, other))
            .FirstOrDefault(static difference => difference is not null);

        object Read(byte[] bytes) => model.Binary.Deserialize<object>(bytes)!;
        Difference? Differ(MemberInfo field, object value) =>
            new StateComparison(model) { IsOfOrleans = true }.CompareFields([field], first, value);
    }

    private static bool AreEqual(object state, object copy) => (state, copy) switch
    {
        (byte[] left, byte[] right) => left.AsSpan().SequenceEqual(right),
        // A local time in the hour that the clocks skip is read as the same instant in the next hour.
        (DateTime left, DateTime right) => left.Kind == right.Kind && (left == right || left.ToUniversalTime() == right.ToUniversalTime()),
        (DateTimeOffset left, DateTimeOffset right) => left.EqualsExact(right),
        _ => state.Equals(copy),
    };

    private Difference? CompareMembers(StateMember[] members, object state, object copy)
    {
        foreach (StateMember member in members)
        {
            if (member is { IsCompared: false, Role: MemberRole.Stored } && member.IsWritten(state))
                Observe(member, member.Get(state), copy);
            if (!member.IsCompared || !(member.IsKept || member.IsWritten(state))) continue;
            if (Compare(member.Get(state), member.Get(copy)) is { } difference) return difference.In("." + member.Info.Name);
        }

        return null;
    }

    private Difference? CompareUnstored(MemberInfo[] fields, object state, object copy)
    {
        if (fields.Length == 0) return null;

        // The write has called the state's getters, which may have filled caches.
        foreach (StateMember member in model.MembersOf(state.GetType()).Where(member => member.IsWritten(state))) member.Get(copy);
        return CompareFields(fields, state, copy) is { } lost
            ? lost with { Problem = $"{lost.Problem}. To store it, give the class [GenerateSerializer], and each member an [Id]" }
            : null;
    }

    private Difference? CompareFields(MemberInfo[] fields, object state, object copy)
    {
        foreach (MemberInfo field in fields)
        {
            if (Compare(field.GetValue(state), field.GetValue(copy)) is not { } difference) continue;
            if (field is FieldInfo { IsPublic: true }) return difference.In("." + field.Name);
            return new Difference($"is of type {state.GetType().Name}, whose member {MemberReflection.NameOf(field)} is lost in JSON");
        }

        return null;
    }

    private Difference? CompareCollections(IEnumerable state, IEnumerable copy, ComparisonPlan plan)
    {
        CollectionShape? shape = model.CollectionOf(StateTypeNames.Substitute(state.GetType()));
        if (shape?.ComparerOf(state) is { } comparer && !IsSameComparer(comparer, shape.ComparerOf(copy), copy))
            return new Difference($"would be read back without its comparer, {comparer.GetType().Name}, unless its initializer sets that");
        List<DictionaryEntry> written = EntriesOf(state, shape), read = EntriesOf(copy, shape);
        if (written.Count != read.Count) return new Difference($"has {written.Count} items, but would be read back with {read.Count}");
        Dictionary<object, DictionaryEntry>? byKey = plan.IsUnordered ? [] : null;
        if (byKey is not null)
        {
            foreach (DictionaryEntry entry in read)
                if (entry.Key is not null) byKey[entry.Key] = entry;
        }

        for (int i = 0; i < written.Count; i++)
        {
            DictionaryEntry entry = written[i], match = read[i];
            bool isValue = entry.Key is string or ValueType;
            if (byKey is not null && (entry.Key is null || !byKey.TryGetValue(entry.Key, out match)))
            {
                // An object that is equal only to itself cannot be found among the copies.
                if (entry.Key is IConvertible) return Changed.In($"[{i}]");
                continue;
            }

            Difference? difference = Compare(entry.Key, match.Key) ?? Compare(entry.Value, match.Value);
            if (difference is null && !isValue && match.Key is not null && shape?.Finds(copy, match.Key) == false)
                difference = new Difference("is a key that would be added before its members are read, and so would not be found");
            if (difference is not null) return difference.In($"[{i}]");
        }

        return null;
    }

    // An item of a list or set is a key without a value.
    private static List<DictionaryEntry> EntriesOf(IEnumerable collection, CollectionShape? shape)
    {
        if (shape?.KeyType is not null) return [.. shape.Entries(collection)];
        List<DictionaryEntry> entries = new((collection as ICollection)?.Count ?? 0);
        foreach (object item in collection)
            entries.Add(collection is IDictionary ? (DictionaryEntry)item : new DictionaryEntry(item, null));
        return entries;
    }

    private static bool IsSameComparer(object written, object? read, object collection)
    {
        // The default comparer of strings is ordinal for equality, and depends on the culture for order.
        if (read is null) return written.Equals(StringComparer.Ordinal) && !collection.GetType().Name.Contains("Sorted");
        bool hasEquality = written is StringComparer && StateModel.IsFramework(written.GetType());
        return hasEquality ? written.Equals(read) : written.GetType() == read.GetType();
    }

    private sealed class PairComparer : IEqualityComparer<(object, object)>
    {
        public bool Equals((object, object) x, (object, object) y) =>
            ReferenceEquals(x.Item1, y.Item1) && ReferenceEquals(x.Item2, y.Item2);

        public int GetHashCode((object, object) obj) => RuntimeHelpers.GetHashCode(obj.Item2);
    }
}
