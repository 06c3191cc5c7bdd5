using System.Collections.Concurrent;
using System.Collections.Frozen;
using System.Collections.Immutable;
using System.Globalization;
using System.Net;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Storage;
using Orleans.Streams;
using Quorleans.Clerk;
using Quorleans.Providers.Storage.Json;
using Quorleans.Providers.Tests.Clusters;

namespace Quorleans.Providers.Tests.Storage.Json;

/// <summary>
/// States of many shapes. "Earlier" is a provider with Orleans' default serializer and the same keys, as silos of c20f92d4 have it.
/// </summary>
[Collection(nameof(SharedNode))]
[Slow]
public sealed class StateJsonTests(OneNode cluster)
{
    private const string DateText = "2024-05-06T07:08:09+02:00";

    private IGrainStorage Current => cluster.Services.Storage(ProviderCluster.Keeping);

    private IGrainStorage Earlier => cluster.Services.Storage(ProviderCluster.OrleansJson);

    private ICounterGrain NewCounter() => cluster.Grains.GetGrain<ICounterGrain>(Guid.NewGuid());

    [Fact]
    public async Task State_WithInitializers_ComesBackAsWritten()
    {
        Account account = new() { Enabled = false, Credits = 0, Roles = ["admin"] };
        account.Pay(7);
        Assert.Equal("False 0 admin 7", (await CopyAsync(account)).ToString());
        Assert.Equal("True 3 guest+admin 0", (await CopyAsync(account, Earlier, Earlier)).ToString());
        // The record of an earlier silo does not tell a default value from a member that was added later.
        Assert.Equal("True 3 admin 7", (await CopyAsync(account, Earlier, Current)).ToString());
    }

    [Fact]
    public async Task DefaultsAndNulls_ReplaceInitialValues()
    {
        Defaults read = await CopyAsync(new Defaults
        {
            Text = null, Number = null, Day = default, Key = default, Created = default, Limit = default, Labels = null, Owner = null,
            Steps = default, Grain = default, Retries = 5, Outline = new Shape(), Ratio = 0,
        });
        Assert.All([read.Text, read.Number, read.Labels, (object?)read.Owner], Assert.Null);
        Assert.Equal(default, (read.Day, read.Key, read.Created, read.Limit, read.Grain, read.Ratio));
        Assert.Equal((true, 5, typeof(Shape)), (read.Steps.IsDefault, read.Retries, read.Outline.GetType()));
    }

    [Fact]
    public async Task StaticInitialValues_AreReplacedAndNotChanged()
    {
        Defaults read = await CopyAsync(new Defaults { Labels = ["own"], Owner = new Item { Name = "ann" } }, Current, Current);
        Assert.Equal(("own", "ann"), (Assert.Single(read.Labels!), read.Owner!.Name));
        Assert.Equal(("new", "nobody"), (Assert.Single(Defaults.Tags), Defaults.Nobody.Name));
    }

    [Theory]
    [InlineData(ProviderCluster.Keeping)]
    [InlineData(ProviderCluster.OrleansJson)]
    public async Task Collections_LoseTheirInitialItems_AndKeepTheirComparers(string writer)
    {
        Collections state = new() { Expression = ["x", "y"], Interface = new HashSet<int> { 5 } };
        (state.GetOnly[0], state.Array[0], state.Map["B"], state.Set, state.Concurrent[2]) = ("b", 9, 2, state.Set.Add("S"), "b");
        Assert.True(state.Map.Remove("a") && state.Concurrent.TryRemove(1, out _));
        state.Stack.Push(2);
        state.Sorted.UnionWith([new Item { Name = "a" }, new Item { Name = "b" }]);
        Collections read = await CopyAsync(state, cluster.Services.Storage(writer), Current);
        Assert.Equal(["b", "x", "y", "b", "a"], read.GetOnly.Concat(read.Expression).Concat(read.Sorted.Select(static item => item.Name!)));
        Assert.Equal([9, 2, 2, 1, 2], [.. read.Array, .. read.Stack, .. read.Concurrent.Keys]);
        Assert.Equal([5], Assert.IsType<HashSet<int>>(read.Interface));
        Assert.Equal((1, 2, true), (read.Map.Count, read.Map["b"], read.Set.Contains("s")));
    }

    [Fact]
    public async Task Collections_AreReadByEarlierSilos()
    {
        Collections state = new() { Expression = new List<string> { "x" }, Map = { ["b"] = 2 }, GetOnly = { "b" } };
        state.Sorted.Add(new Item { Name = "a" });
        await CopyAsync(state);
        Collections read = await CopyAsync(state, Current, Earlier);
        Assert.Equal((2, "b", "a"), (read.Map["B"], read.GetOnly[^1], read.Sorted.Min!.Name));
    }

    [Fact]
    public async Task Comparers_ThatAreAssignedLater_ComeBack()
    {
        List<Dictionary<string, int>> maps = [new(StringComparer.OrdinalIgnoreCase) { ["a"] = 1 }, new() { ["a"] = 1 }];
        Assert.Equal([true, false], (await CopyAsync(maps)).Select(static map => map.ContainsKey("A")));
        Assert.Equal(["B", "a"], await CopyAsync(new SortedSet<string>(StringComparer.Ordinal) { "a", "B" }));
        Assert.Equal(2, (await CopyAsync(new Collections { Map = new() { ["a"] = 1, ["A"] = 2 } }, Current, Current)).Map["A"]);
    }

    [Fact]
    public async Task PrivateMembersWithIds_ComeBack_AlsoInBaseClasses()
    {
        Circle circle = new() { Radius = 3 };
        circle.Secret(0);
        circle.OwnSecret(7);
        Circle read = Assert.IsType<Circle>((await CopyAsync(new List<Shape> { circle }))[0]);
        Assert.Equal((3, 0, 7), (read.Radius, read.Secret(), read.OwnSecret()));

        Order order = new();
        order.Fill(new Item { Name = "ann" }, 1234567890.123456789012m, code: null);
        order = await CopyAsync(order);
        Assert.Equal((order.Payer, 1234567890.123456789012m, null), order.Secrets());
        Assert.Equal(["line", "line", "note", "ann"], order.View.Concat(order.Lines).Concat(order.Notes).Append(order.Payer).Select(Name));
    }

    [Fact]
    public async Task SharedObjects_StayShared_AndEarlierSilosFindThem()
    {
        Item ann = new() { Name = "ann" };
        Shop shop = new() { Customers = [ann, ann] };
        shop.Same = shop.Customers;
        shop.Order.Fill(ann, 1, DateText);
        Shop read = await CopyAsync(shop);
        Assert.Same(read.Customers, read.Same);
        Assert.All([.. read.Customers, read.Order.Secrets().Customer], item => Assert.Same(read.Order.Payer, item));
        Assert.Equal(DateText, read.Order.Secrets().Code);

        // Their serializer skips the members in which ann occurs first.
        read = await CopyAsync(shop, Current, Earlier);
        Assert.Equal(["ann", "ann", "ann", "ann", "line"], read.Customers.Concat(read.Same).Concat(read.Order.Lines).Select(Name));
    }

    [Fact]
    public async Task Cycles_ComeBack()
    {
        Item first = new() { Name = "a" };
        first.Next = new Item { Next = first };
        Item read = await CopyAsync(first);
        Assert.Same(read, read.Next!.Next);

        first.Group = first.Next.Group = [first, first.Next];
        read = await CopyAsync(first, Current, Current);
        Assert.Same(read.Group, read.Next!.Group);
        Assert.Equal([read, read.Next], read.Group);
    }

    [Fact]
    public async Task RecordsStructsAndConstructors_ComeBack()
    {
        Booking booking = new("7a", null, null, default) { IsOpen = false, Note = null };
        booking.Log[0] = "paid";
        Booking read = await CopyAsync(booking);
        Assert.Equal(("7a", null, null, default, false, null), (read.Seat, read.Counter, read.Bags, read.Price, read.IsOpen, read.Note));
        Assert.Equal(["paid"], read.Log);
        await AssertEqualCopyAsync(new Money(5, "EUR"));
        await AssertEqualCopyAsync(new Interval(1, 2));
        await AssertEqualCopyAsync<Money?>(default(Money));
        await AssertEqualCopyAsync((1, "a"));
        await AssertEqualCopyAsync(Tuple.Create(0, "a"));
        await AssertEqualCopyAsync(KeyValuePair.Create("a", 0));
        Assert.Equal("ann", (await CopyAsync(new Validated("ann"), Current, Current)).ToString());
        Assert.Equal("#5", (await CopyAsync(new TwoConstructors(5), Current, Current)).Text);
    }

    [Fact]
    public async Task NumbersAndTimes_ComeBackExactly()
    {
        foreach (decimal number in (decimal[])[5m, 1.10m, 0.00m, decimal.MaxValue, 0.0000000000000000000000000001m])
            await AssertSameTextAsync(number, "G");
        foreach (double number in (double[])[double.NaN, double.NegativeInfinity, double.Epsilon, double.MaxValue, 0.1 + 0.2, 5])
            await AssertSameTextAsync(number, "R");
        foreach (DateTimeKind kind in Enum.GetValues<DateTimeKind>())
            await AssertSameTextAsync(new DateTime(638500000001234567, kind), "O");
        await AssertSameTextAsync(DateTime.MaxValue, "O");
        await AssertSameTextAsync(new DateTimeOffset(638500000001234567, TimeSpan.FromMinutes(-330)), "O");
        await AssertSameTextAsync(0.1f, "R");
        await AssertSameTextAsync(float.NaN, "R");
        await AssertSameTextAsync(ulong.MaxValue, "D");
        await AssertSameTextAsync(7, "D");
        await AssertSameTextAsync(TimeSpan.MaxValue, "c");
        await AssertSameTextAsync(Guid.NewGuid(), "D");
        await AssertSameTextAsync(DayOfWeek.Monday, "G");
        await AssertEqualCopyAsync(new DateOnly(2024, 5, 6));
        await AssertEqualCopyAsync(TimeOnly.MaxValue);
        await AssertEqualCopyAsync(new Version(1, 2, 3, 4));
        await AssertEqualCopyAsync(new Uri("https://example.org/a%20b"));
        await AssertEqualCopyAsync('\0');
        await AssertEqualCopyAsync(Array.Empty<byte>());
        await AssertEqualCopyAsync<object>(DateText);
        await AssertEqualCopyAsync(new Dictionary<string, string> { ["at"] = DateText, ["$ref"] = "1", ["$id"] = "1=again" });
        Assert.Equal(5, await CopyAsync<object>(5));
    }

    [Fact]
    public async Task OtherCollections_ComeBackInTheirOrder()
    {
        await AssertEqualCopyAsync(new Queue<int>([1, 2]));
        await AssertEqualCopyAsync(new Stack<int>([1, 2]));
        await AssertEqualCopyAsync(new ConcurrentStack<int>([1, 2]));
        await AssertEqualCopyAsync(new LinkedList<int?>([1, null]));
        await AssertEqualCopyAsync(new[,] { { 1, 2 }, { 3, 4 } });
        await AssertEqualCopyAsync<object>(new Stack<int>([1, 2]));
        await AssertEqualCopyAsync(ImmutableList.Create(1, 2));
        await AssertEqualCopyAsync(ImmutableArray.Create(1, 2));
        await AssertEqualCopyAsync(ImmutableStack.Create(1, 2));
        await AssertEqualCopyAsync(ImmutableQueue.Create(1, 2));
        await AssertEqualCopyAsync(ImmutableSortedSet.Create(2, 1));
        await AssertEqualCopyAsync<IEnumerable<int>>(Enumerable.Range(1, 4).Where(static number => number > 2));
        await AssertEqualCopyAsync<IList<string>>(new Basket { "a" });
        Dictionary<string, int> map = new() { ["$type"] = 1, ["b"] = 0 };
        await AssertEqualCopyAsync(map.ToImmutableDictionary(), alsoFromEarlier: true);
        await AssertEqualCopyAsync(map.ToImmutableSortedDictionary(), alsoFromEarlier: true);
        await AssertEqualCopyAsync<IReadOnlyDictionary<string, int>>(map.AsReadOnly(), alsoFromEarlier: true);
        await AssertEqualCopyAsync(map.ToFrozenDictionary());
        await AssertEqualCopyAsync(map.Keys.ToFrozenSet());
    }

    [Fact]
    public async Task GrainReferences_ComeBack_AlsoAsKeys()
    {
        ICounterGrain counter = NewCounter();
        await AssertEqualCopyAsync(new List<ICounterGrain?> { counter, null });
        await AssertEqualCopyAsync(GrainId.Create("cart", DateText));
        await AssertEqualCopyAsync<GrainId?>(counter.GetGrainId());
        await AssertEqualCopyAsync(StreamId.Create("orders", "7"));
        await AssertEqualCopyAsync(cluster.Services.GetRequiredKeyedService<IStreamProvider>(ProviderCluster.Streams).GetStream<int>("a"));
        await AssertEqualCopyAsync(IPAddress.Loopback);
        await AssertEqualCopyAsync(new Dictionary<GrainId, int> { [GrainId.Create("cart", "a/b:c")] = 1 }, alsoFromEarlier: true);
        await AssertEqualCopyAsync(new Dictionary<ICounterGrain, int> { [counter] = 1, [NewCounter()] = 0 }, alsoFromEarlier: true);
        Assert.Equal(1, await (await CopyAsync(new Dictionary<ICounterGrain, int> { [counter] = 1 })).Keys.Single().Add());
    }

    [Fact]
    public async Task DictionaryKeys_OfAnyType_ComeBack()
    {
        await AssertKeyAsync(new Money(1.50m, "EUR"));
        await AssertKeyAsync((1, "a"));
        await AssertKeyAsync(new Cart { Owner = "ann" });
        await AssertKeyAsync(DayOfWeek.Monday);
        await AssertKeyAsync(Guid.NewGuid());
        await AssertKeyAsync(long.MaxValue);
        await AssertKeyAsync(0.1);
        await AssertKeyAsync(true);
        await AssertKeyAsync(DateTime.UtcNow);
        await AssertKeyAsync(new DateOnly(2024, 5, 6));
        await AssertKeyAsync<object>(DateText);

        Item ann = new() { Name = "ann" };
        (Dictionary<Item, Item> map, Item shared) = await CopyAsync((new Dictionary<Item, Item> { [ann] = ann }, ann));
        Assert.Same(shared, map[shared]);

        Task AssertKeyAsync<TKey>(TKey key) where TKey : notnull => AssertEqualCopyAsync(new Dictionary<TKey, int> { [key] = 1 });
    }

    [Fact]
    public async Task MembersThatAreNotState_AreNotRefused()
    {
        Computing state = new() { Items = [new Item { Name = "a" }], Days = [DayOfWeek.Friday], Unwritten = 1 };
        state.Callback = static () => { };
        state.Lazy.Add(1);
        state.WithoutId.Add(2);
        state.Touch();
        foreach (IGrainStorage writer in (IGrainStorage[])[Current, Earlier])
        {
            Computing read = await CopyAsync(state, writer, Current);
            Assert.Equal(("a", 1, 2), (Assert.Single(read.Items).Name, Assert.Single(read.Lazy), Assert.Single(read.WithoutId)));
            Assert.Equal((false, null, DayOfWeek.Friday), (read.IsDirty, read.Callback, Assert.Single(read.Days)));
            Assert.NotEqual(state.Instance, read.Instance);
        }

        Assert.Equal(["read"], Computing.Table);
        Assert.Equal(2, (await CopyAsync(new Migrating { Version = 1 })).Version);
    }

    [Fact]
    public async Task State_ThatWouldNotBeReadBack_IsRefusedWithTheMembersName()
    {
        Parent parent = new([]);
        parent.Children.Add(new Child(parent));
        PriorityQueue<string, int> queue = new();
        queue.Enqueue("a", 1);
        Item chain = new();
        for (int i = 0; i < StateJsonSerializer.MaxDepth; i++) chain = new Item { Next = chain };
        await AssertRefusedAsync<object>(new Unmarked(), "The member Box.Value could not be read back", "[GenerateSerializer]");
        await AssertRefusedAsync(new List<object> { 1, NewCounter() }, ".Value[1] is of type", "JObject");
        await AssertRefusedAsync(new Item { Name = "\ud83d" }, ".Value.Name would be read back with another value");
        await AssertRefusedAsync(new HashSet<Cart>(ReferenceEqualityComparer.Instance), ".Value would be read back without its comparer");
        await AssertRefusedAsync(new Basket { Owner = "ann" }, ".Value is of type Basket, whose member Owner is lost");
        await AssertRefusedAsync(parent, ".Value.Children[0].Parent");
        await AssertRefusedAsync(queue, ".Value is of type PriorityQueue");
        await AssertRefusedAsync(new Computing(), "'First'");
        await AssertRefusedAsync(chain, ".Value.Next.Next", "levels");
        Assert.NotNull((await CopyAsync(chain.Next!.Next!, Current, Current)).Next);
    }

    [Fact]
    public async Task EarlierRecord_WithAMemberThatNobodyCanRead_IsReadAsBefore()
    {
        Board board = new() { Name = "chess" };
        board.Put((1, 2), "king");
        Board read = await CopyAsync(board, Earlier, Current);
        Assert.Equal(("chess", null), (read.Name, read.Fields));
        Assert.Equal("king", (await CopyAsync(board)).Fields![(1, 2)]);
    }

    [Fact]
    public async Task InheritedAndGenericMembers_ComeBack()
    {
        Customer customer = new() { Name = "ann" };
        customer.Change("7");
        foreach (IGrainStorage writer in (IGrainStorage[])[Current, Earlier])
        {
            Customer read = await CopyAsync(customer, writer, Current);
            Assert.Equal(("ann", "7", 1), (read.Name, read.Key, read.Revision));
        }

        Assert.Null((await CopyAsync(new Customer { Name = null })).Name);
    }

    [Fact]
    public async Task StreamSubscriptions_ComeBack()
    {
        ISubscriberGrain subscriber = cluster.Grains.GetGrain<ISubscriberGrain>(Guid.NewGuid());
        Guid handle = await subscriber.Subscribe();
        Assert.Equal(handle, await subscriber.ReadAndUnsubscribe());

        QuorleansStorageException refusal = await Assert.ThrowsAsync<QuorleansStorageException>(subscriber.WriteUnreadable);
        Assert.Equal((ClerkError.Invalid, OperationOutcome.DidNotHappen), (refusal.Error, refusal.Outcome));
    }

    [Fact]
    public void Record_HasTheDocumentedForm()
    {
        Circle circle = new();
        string json = cluster.Services.GetRequiredService<StateJsonSerializer>().Serialize(circle).ToString();
        string type = $"{typeof(Circle).FullName}, {typeof(Circle).Assembly.GetName().Name}";
        Assert.Equal($$"""{"$id":"0","$type":"{{type}}","Radius":0,"#_secret":1,"#Circle:_secret":2}""", json);
    }

    private static string? Name(Item? item) => item?.Name;

    private async Task AssertRefusedAsync<T>(T value, params string[] parts)
    {
        GrainId grain = StorageCalls.NewGrain();
        GrainState<Box<T>> state = new() { State = new Box<T> { Value = value } };
        QuorleansStorageException refusal =
            await Assert.ThrowsAsync<QuorleansStorageException>(() => Current.WriteStateAsync(StorageCalls.Name, grain, state));
        Assert.Equal((ClerkError.Invalid, OperationOutcome.DidNotHappen), (refusal.Error, refusal.Outcome));
        Assert.All(parts, part => Assert.True(refusal.Message.Contains(part, StringComparison.Ordinal), refusal.Message));
        Assert.False((await Current.ReadAsync(grain)).RecordExists);
    }

    // As a typed member, as the value of a dictionary, and as an item of the type object.
    private async Task AssertSameTextAsync<T>(T value, string format) where T : IFormattable
    {
        (T member, Dictionary<string, T> map, List<object> list) =
            await CopyAsync((value, new Dictionary<string, T> { ["k"] = value }, new List<object> { value }));
        Assert.All([member, map["k"], Assert.IsType<T>(list[0])], read => Assert.Equal(TextOf(value), TextOf(read)));

        string TextOf(T number) => number.ToString(format, CultureInfo.InvariantCulture);
    }

    private async Task AssertEqualCopyAsync<T>(T value, bool alsoFromEarlier = false)
    {
        Box<T> box = new() { Value = value };
        Assert.Equal(value, (await CopyAsync(box)).Value);
        if (alsoFromEarlier) Assert.Equal(value, (await CopyAsync(box, Earlier, Current)).Value);
    }

    /// <summary>Writes and reads a state. If earlier silos read their own record of it, both versions must read the other's, too.</summary>
    private async Task<T> CopyAsync<T>(T value)
    {
        T read = await CopyAsync(value, Current, Current);
        if (await Record.ExceptionAsync(() => CopyAsync(value, Earlier, Earlier)) is not null) return read;
        await CopyAsync(value, Earlier, Current);
        T earlier = await CopyAsync(value, Current, Earlier), before = await CopyAsync(value, Earlier, Earlier);

        // They read the same as from their own record, or else the right value. That cannot be compared for texts that look like dates,
        // for the mixtures of types in the tuples, and for initial values that differ each time.
        IGrainStorageSerializer orleans = cluster.Services.GetRequiredService<IGrainStorageSerializer>();
        if (value is not (Box<object> { Value: DateText } or System.Runtime.CompilerServices.ITuple or Defaults))
            Assert.Contains(TextOf(earlier), (string[])[TextOf(before), TextOf(value)]);
        return read;

        string TextOf(T state) => orleans.Serialize(state).ToString();
    }

    private static async Task<T> CopyAsync<T>(T value, IGrainStorage writer, IGrainStorage reader)
    {
        GrainId grain = StorageCalls.NewGrain();
        await writer.WriteStateAsync(StorageCalls.Name, grain, new GrainState<T> { State = value });
        GrainState<T> read = new();
        await reader.ReadStateAsync(StorageCalls.Name, grain, read);
        return read.State!;
    }
}
