using System.Collections.Immutable;

namespace Quorleans.MapReduce;

/// <summary>The layouts of .NET's collections with items of one type.</summary>
internal abstract class CollectionLayouts
{
    /// <summary>The layout of a collection; null if it is not supported.</summary>
    public static Layout? Find(Type type, Func<Type, Layout> layoutOf)
    {
        Type? sequence = type.GetInterfaces().Append(type).FirstOrDefault(static face => TypeFacts.Is(face, typeof(IEnumerable<>)));
        if (sequence?.GenericTypeArguments is not [Type item]) return null;
        CollectionLayouts layouts = (CollectionLayouts)Activator.CreateInstance(typeof(Of<>).MakeGenericType(item))!;
        return layouts.Create(type, layoutOf(item));
    }

    protected abstract Layout? Create(Type type, Layout item);

    private sealed class Of<T> : CollectionLayouts
    {
        protected override Layout? Create(Type type, Layout item)
        {
            ListLayout<T> list = new(item);
            if (type == typeof(List<T>)) return As(static items => items);
            if (type.IsAssignableFrom(typeof(List<T>))) return list;
            if (type == typeof(T[])) return As(static items => items.ToArray());
            if (type == typeof(Queue<T>)) return As(static items => new Queue<T>(items));
            if (type == typeof(ImmutableArray<T>)) return As(static items => items.ToImmutableArray());
            if (type.IsAssignableFrom(typeof(ImmutableList<T>))) return As(static items => items.ToImmutableList());
            Type[] keyed = [typeof(HashSet<T>), typeof(SortedSet<T>), .. Dictionaries()];
            return Array.Exists(keyed, type.IsAssignableFrom) ? new KeyedLayout<T>(keyed, list) : null;

            Layout As(Func<IEnumerable<T>, IEnumerable<T>> restore) =>
                new MappedLayout<IEnumerable<T>, IEnumerable<T>>(list, items => RefuseDerived(items, type), restore);
        }

        // Only the items are written, so a class that derives from a list would lose its own fields.
        private static IEnumerable<T> RefuseDerived(IEnumerable<T> items, Type declared)
        {
            if (!items.GetType().IsSubclassOf(declared)) return items;
            string emitted = $"a {TypeFacts.Name(items.GetType())} was emitted as a {TypeFacts.Name(declared)}";
            throw new NotSupportedException($"{emitted}, and would lose its type; copy its items, or give the job a ValueCodec");
        }

        private static Type[] Dictionaries()
        {
            if (!TypeFacts.Is(typeof(T), typeof(KeyValuePair<,>))) return [];
            Type[] parts = typeof(T).GenericTypeArguments;
            return [typeof(Dictionary<,>).MakeGenericType(parts), typeof(SortedDictionary<,>).MakeGenericType(parts)];
        }
    }

    private sealed class ListLayout<T>(Layout item) : Layout
    {
        public override void Write(object? value, LayoutWriter to)
        {
            foreach (T next in (IEnumerable<T>)value!)
            {
                to.Byte(1);
                item.Write(next, to);
            }

            to.Byte(0);
        }

        public override List<T> Read(ref LayoutReader from)
        {
            List<T> items = [];
            while (from.Byte() != 0) items.Add((T)item.Read(ref from)!);
            return items;
        }
    }

    /// <summary>A set or a dictionary. Its class and its comparer decide what it finds, so both are written with the items.</summary>
    private sealed class KeyedLayout<T>(Type[] classes, ListLayout<T> list) : Layout
    {
        private readonly object?[] _comparers = [null, StringComparer.Ordinal, StringComparer.OrdinalIgnoreCase];
        private readonly object?[] _defaults = Array.ConvertAll(classes, static type => ComparerOf(Activator.CreateInstance(type)!));

        public override void Write(object? value, LayoutWriter to)
        {
            int kind = Array.IndexOf(classes, value!.GetType());
            if (kind < 0) throw Refusal(value, "copy it to a HashSet or a Dictionary");
            object? own = ComparerOf(value);
            int comparer = own == _defaults[kind] ? 0 : Array.IndexOf(_comparers, own);
            if (comparer < 0) throw Refusal(value, "use its default comparer, StringComparer.Ordinal or OrdinalIgnoreCase");
            to.Byte(kind);
            to.Byte(comparer);
            list.Write(value, to);
        }

        public override object Read(ref LayoutReader from)
        {
            Type type = classes[from.Byte()];
            object[] arguments = _comparers[from.Byte()] is { } comparer ? [comparer] : [];
            ICollection<T> items = (ICollection<T>)Activator.CreateInstance(type, arguments)!;
            foreach (T item in list.Read(ref from)) items.Add(item);
            return items;
        }

        private static object? ComparerOf(object items) => items.GetType().GetProperty(nameof(HashSet<>.Comparer))!.GetValue(items);

        private static NotSupportedException Refusal(object value, string remedy) =>
            new($"this {TypeFacts.Name(value.GetType())} would not reach the reducer unchanged; {remedy}, or give the job a ValueCodec");
    }
}
