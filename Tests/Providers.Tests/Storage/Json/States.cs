using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Collections.ObjectModel;
using System.Runtime.Serialization;
using Newtonsoft.Json;
using Newtonsoft.Json.Converters;

namespace Quorleans.Providers.Tests.Storage.Json;

// The shapes that applications' states have, including those that a style guide would reject.
#pragma warning disable CA1051, CA1710, CA1822, CA1859, IDE0044, ORLEANS0004, ORLEANS0010

[GenerateSerializer]
public sealed class Box<T>
{
    [Id(0)] public T? Value { get; set; }
}

[GenerateSerializer]
public sealed class Account
{
    [Id(0)] public bool Enabled { get; set; } = true;
    [Id(1)] public int Credits { get; set; } = 3;
    [Id(2)] public List<string> Roles { get; set; } = ["guest"];
    [Id(3)] public int Balance { get; private set; }

    public void Pay(int amount) => Balance += amount;

    public override string ToString() => $"{Enabled} {Credits} {string.Join('+', Roles)} {Balance}";
}

[GenerateSerializer]
public sealed class Item
{
    [Id(0)] public string? Name { get; set; }
    [Id(1)] public Item? Next { get; set; }
    [Id(2)] public List<Item>? Group { get; set; }
}

[GenerateSerializer]
public record struct Money(decimal Amount, string Currency);

[GenerateSerializer]
public readonly struct Interval
{
    public Interval(int to) => To = to;

    public Interval(int from, int to) => (From, To) = (from, to);

    [Id(0)] public int From { get; }
    [Id(1)] public int To { get; }
}

[GenerateSerializer]
public sealed class Defaults
{
    public static readonly List<string> Tags = ["new"];
    public static readonly Item Nobody = new() { Name = "nobody" };

    [Id(0)] public string? Text { get; set; } = "text";
    [Id(1)] public int? Number { get; set; } = 1;
    [Id(2)] public DayOfWeek Day { get; set; } = DayOfWeek.Friday;
    [Id(3)] public Guid Key { get; set; } = Guid.NewGuid();
    [Id(4)] public DateTime Created { get; set; } = DateTime.UtcNow;
    [Id(5)] public Money Limit { get; set; } = new(100, "EUR");
    [Id(6)] public List<string>? Labels { get; set; } = Tags;
    [Id(7)] public Item? Owner { get; set; } = Nobody;
    [Id(8)] public ImmutableArray<int> Steps { get; set; } = [1];
    [Id(9)] public GrainId Grain { get; set; } = GrainId.Create("a", "b");
    [Id(10), System.ComponentModel.DefaultValue(5)] public int Retries { get; set; }
    [Id(11)] public Shape Outline { get; set; } = new Circle { Radius = 1 };
    [Id(12)] public double Ratio = 0.5;
}

[GenerateSerializer]
public class Shape
{
    [Id(0)] private int _secret = 1;

    public int Secret(int? value = null) => _secret = value ?? _secret;
}

[GenerateSerializer]
public sealed class Circle : Shape
{
    [Id(0)] private int _secret = 2;

    [Id(1)] public int Radius { get; init; }

    public int OwnSecret(int? value = null) => _secret = value ?? _secret;
}

[GenerateSerializer]
public sealed class Collections
{
    [Id(0)] public List<string> GetOnly { get; } = ["a"];
    [Id(1)] public Dictionary<string, int> Map { get; set; } = new(StringComparer.OrdinalIgnoreCase) { ["a"] = 1 };
    [Id(2)] public IReadOnlyList<string> Expression { get; set; } = ["a"];
    [Id(3)] public ICollection<int> Interface { get; set; } = new List<int> { 1 };
    [Id(4)] public int[] Array { get; } = [1, 2];
    [Id(5)] public Stack<int> Stack { get; } = new([1]);
    [Id(6)] public SortedSet<Item> Sorted { get; } = new(Comparer<Item>.Create(static (a, b) => string.CompareOrdinal(b.Name, a.Name)));
    [Id(7)] public ImmutableHashSet<string> Set { get; set; } = ImmutableHashSet.Create<string>(StringComparer.OrdinalIgnoreCase);
    [Id(8)] public ConcurrentDictionary<int, string> Concurrent { get; } = new() { [1] = "a" };
}

[GenerateSerializer]
public sealed class Order
{
    [Id(0)] private readonly List<Item> _lines = [];
    [Id(1)] private readonly List<Item> _notes = [];
    [Id(2)] private Item? _customer;
    [Id(3)] private decimal _total;
    [Id(4)] private string? _code = "none";

    public Order() => View = _lines.AsReadOnly();

    [JsonIgnore] public ReadOnlyCollection<Item> View { get; }
    public IReadOnlyList<Item> Lines => _lines;
    public IReadOnlyList<Item> Notes => _notes.AsReadOnly();
    [Id(5)] public Item? Payer { get; private set; }

    public void Fill(Item customer, decimal total, string? code)
    {
        (_customer, Payer, _total, _code) = (customer, customer, total, code);
        _lines.Add(new Item { Name = "line" });
        _notes.Add(new Item { Name = "note" });
    }

    public (Item? Customer, decimal Total, string? Code) Secrets() => (_customer, _total, _code);
}

[GenerateSerializer]
public sealed class Shop
{
    [Id(0)] public Order Order { get; set; } = new();
    [Id(1)] public List<Item> Customers { get; set; } = [];
    [Id(2)] public List<Item> Same { get; set; } = [];
}

[GenerateSerializer]
public sealed record Booking(string Seat, ICounterGrain? Counter, List<int>? Bags, Money Price)
{
    [Id(0)] public bool IsOpen { get; init; } = true;
    [Id(1)] public string? Note { get; init; } = "none";
    [Id(2)] public List<string> Log { get; } = ["created"];
}

[GenerateSerializer]
public sealed class Validated(string name)
{
    [Id(0)] private readonly string _name = name ?? throw new ArgumentNullException(nameof(name));

    public override string ToString() => _name;
}

[GenerateSerializer]
public sealed class TwoConstructors
{
    public TwoConstructors(int number) => Text = $"#{number}";

    public TwoConstructors(string text) => Text = text;

    [Id(0)] public string Text { get; }
}

[GenerateSerializer]
public sealed class Computing
{
    public static readonly List<string> Table = ["read"];
    private readonly object _lock = new();
    private List<int>? _lazy;
    private string? _strict;
    private int _reads;

    public IEnumerable<Item> Named => Items.Where(static item => item.Name is not null);
    public Item First => Items[0];
    public Guid Random => Guid.NewGuid();
    public List<string> Permissions => Table;
    [Id(0)] public List<Item> Items { get; set; } = [];
    public List<Item> Alias => Items;
    public List<int> Lazy => _lazy ??= [];
    public List<int> WithoutId { get; } = [];
    public Guid Instance { get; } = Guid.NewGuid();
    public bool IsDirty { get; private set; }
    [Id(1), JsonIgnore] public Action? Callback { get; set; }
    [Id(2), JsonConverter(typeof(UnixDateTimeConverter))] public DateTime Seconds { get; set; } = DateTime.UtcNow;
    [Id(3), JsonProperty("days", ItemConverterType = typeof(StringEnumConverter))] public List<DayOfWeek> Days { get; set; } = [0];
    [Id(4)] public string? Strict { get => _strict; set => _strict = value ?? throw new ArgumentNullException(nameof(value)); }
    [Id(5)] public int Unwritten { get; set; }

    public bool ShouldSerializeUnwritten() => false;

    public void Touch()
    {
        lock (_lock) IsDirty = ++_reads > 0;
    }
}

[GenerateSerializer]
public sealed class Migrating
{
    [Id(0)] public int Version { get; set; }

    [OnDeserialized]
    private void Migrate(StreamingContext context) => Version = 2;
}

[GenerateSerializer]
public sealed class Basket : List<string>
{
    [Id(0)] public string? Owner { get; set; }
}

[GenerateSerializer]
public sealed record Parent(List<Child> Children);

[GenerateSerializer]
public sealed record Child(Parent Parent);

[GenerateSerializer]
public sealed class Board
{
    [Id(0)] public string? Name { get; set; }
    [Id(1)] public Dictionary<(int, int), string>? Fields { get; private set; }

    public void Put((int, int) field, string piece) => (Fields ??= [])[field] = piece;
}

[GenerateSerializer]
public abstract class Entity<TKey>
{
    [Id(0)] private TKey? _key;

    public TKey? Key => _key;
    [Id(1)] public int Revision { get; private set; }
    [Id(2)] public virtual string? Name { get; set; }

    public void Change(TKey key) => (_key, Revision) = (key, Revision + 1);
}

[GenerateSerializer]
public sealed class Customer : Entity<string>
{
    [Id(0)] public override string? Name { get; set; } = "new";
}

public sealed class Unmarked
{
    public int Number { get; set; }
}
