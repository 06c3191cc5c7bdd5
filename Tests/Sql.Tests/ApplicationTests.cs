using CsCheck;
using Dapper;
using Microsoft.Extensions.DependencyInjection;
using Quorleans.Tests.Shared;

namespace Quorleans.Sql.Tests;

/// <summary>The package and the command, on states that the provider has written.</summary>
[Slow]
public sealed partial class ApplicationTests(Application app) : IClassFixture<Application>
{
    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact]
    public async Task GeneratedStates_HaveTheRowsAndSumsOfLinq()
    {
        IGrainFactory grains = app.Services.GetRequiredService<IGrainFactory>();
        ICustomerGrain[] buyers = Array.ConvertAll([0, 10, 255, -1, long.MinValue], id => grains.GetGrain<ICustomerGrain>(id));
        Gen<string> text = OneOf("", "tea", "Tea", "a'b\"c\\", "é😀\n\0x", "2024-05-06T07:08:09Z", "12", "$ref");
        Gen<decimal> money = Gen.Select(Gen.Long, Gen.Int[0, 4], static (units, scale) => units * new decimal(1, 0, 0, false, (byte)scale));
        Gen<Line> line = Gen.Select(text, Gen.Int[-5, 100], money, static (product, count, price) => new Line(product, count, price));
        Gen<Order> order = Gen.Select(
            OneOf([.. buyers, null]), OneOf(Status.Open, Status.Shipped, (Status)3), text.Null(), Gen.Long,
            Gen.OneOf(Gen.Double, OneOf(0, double.NaN, double.NegativeInfinity)), Gen.Int,
            Gen.OneOf(line.List[0, 3], line.Select(static shared => new List<Line> { shared, shared })),
            Gen.Dictionary(Gen.Int, money)[0, 2],
            static (buyer, status, note, big, weight, time, lines, taxes) => new Order(
                buyer, status, note, big, weight, DateTimeOffset.UnixEpoch.AddSeconds(time).ToOffset(TimeSpan.FromHours(time % 12)),
                TimeSpan.FromMilliseconds(time), lines, taxes));
        Guid[] keys = [.. Enumerable.Range(0, 200).Select(static _ => Guid.NewGuid()).Order()];
        foreach (ICustomerGrain buyer in buyers) await app.WriteAsync(buyer.GetGrainId(), new Customer($"c{buyer.GetPrimaryKeyLong()}"));
        await order.Array[keys.Length].SampleAsync(async orders =>
        {
            orders[0] = orders[0] with { Note = new string('x', 2_500_000) };
            await Task.WhenAll(keys.Zip(orders, (key, one) => app.WriteAsync(grains.GetGrain<IOrderGrain>(key).GetGrainId(), one)));
            await using GrainDatabase db = await app.States.OpenSqlAsync(["order", "customer"], cancellationToken: Cancel);
            Assert.Empty(db.Warnings);
            Same(keys.Zip(orders, static (key, o) => (key, o.Status.ToString(), o.Note, o.Big, o.Weight)),
                "select _key, Status, Note, Big, Weight from \"order\" order by _key");
            Same(orders.Select(static o => (o.At.ToUnixTimeMilliseconds(), (long)o.Wait.TotalMilliseconds, o.Taxes.Values.Sum())),
                "select epoch_ms(\"At\"), epoch_ms(Wait), coalesce(list_sum(map_values(Taxes)), 0) from \"order\" order by _key");
            Same(orders.SelectMany(static o => o.Lines).GroupBy(static l => l.Product).OrderBy(static g => g.Key, StringComparer.Ordinal)
                    .Select(static g => (g.Key, g.Sum(static l => l.Quantity * l.Price))),
                "select l.Product, sum(l.Quantity * l.Price) from \"order\", unnest(Lines) t(l) group by all order by 1");
            Same(orders.Select(static o => o.Buyer?.GetPrimaryKeyLong()).OfType<long>().Order().Select(static id => (id, $"c{id}")),
                "select c._key, c.Name from \"order\" o join customer c on o.Buyer._key = c._key order by 1");

            void Same<T>(IEnumerable<T> expected, string sql) => Assert.Equal(expected, db.Connection.Query<T>(sql));
        }, iter: Depth.Of(12), threads: 1, print: static _ => "");
    }

    [Fact]
    public async Task Openings_AreLimited_AndAFailedOneDoesNotCount()
    {
        await Assert.ThrowsAsync<ArgumentException>(() => app.States.OpenSqlAsync(["nothing"], cancellationToken: Cancel));
        await using GrainDatabase first = await app.States.OpenSqlAsync([], cancellationToken: Cancel);
        await Assert.ThrowsAsync<InvalidOperationException>(() => app.States.OpenSqlAsync([], cancellationToken: Cancel));
        await using GrainDatabase second = await app.States.OpenSqlAsync([], new() { MaxOpen = 2 }, Cancel);
        Assert.Equal(1, await first.Connection.ExecuteScalarAsync<int>("select $one", new { one = 1 }));
    }

    [Fact]
    public async Task Snapshots_ShowNoLaterWriteWithoutTheEarlier_WhileShardsMove()
    {
        const string query = "select count(*) = 8 and list(Quantity order by _key) = list(Quantity order by Quantity desc) "
            + "and max(Quantity) - min(Quantity) <= 1 as ok from step";
        await WriteRoundAsync(0);
        await AwaitArchiveAsync(query, "true");
        Task asking = AskAsync();
        for (int round = 1; !asking.IsCompleted; round++) await WriteRoundAsync(round);
        await asking;

        async Task WriteRoundAsync(int round)
        {
            for (int key = 0; key < 8; key++) await app.WriteAsync(GrainId.Create("step", $"{key}"), new Line("", round, 0));
        }

        async Task AskAsync()
        {
            Task moving = app.PrintAsync("join", "2", "n1");
            for (int left = 3; left > 0; left -= moving.IsCompleted ? 1 : 0)
            {
                Assert.Equal("ok\ntrue\n", await app.PrintAsync("sql", query));
                Assert.Equal("ok\ntrue\n", await app.PrintAsync("sql", query, "--at", "latest"));
            }

            await moving;
        }
    }

    [Fact]
    public async Task At_ReadsThePast_WithPartsAndLongKeys()
    {
        const string query = "select length(_key) as k, length(Name) as n from past";
        GrainId grain = GrainId.Create("past", new string('k', 2_000));
        await app.WriteAsync(grain, new Customer(new string('x', 2_500_000)));
        string time = await AwaitArchiveAsync(query, "2500000");
        await app.WriteAsync(grain, new Customer("later"));
        await AwaitArchiveAsync(query, "2000  5");
        Assert.Equal("{\"k\":2000,\"n\":2500000}\n", await app.PrintAsync("sql", query, "--json", "--at", time));
    }

    private static Gen<T> OneOf<T>(params T[] values) => Gen.Int[0, values.Length - 1].Select(i => values[i]);

    /// <returns>The time of the restore point.</returns>
    private async Task<string> AwaitArchiveAsync(string query, string expected)
    {
        string error = "";
        await Eventually.Holds("the archive has the writes", async () =>
        {
            (_, string output, error) = await app.RunAsync(["sql", query, "--archive", app.PathOf("archive")]);
            return output.Contains(expected, StringComparison.Ordinal) ? true : throw Eventually.NotYet(output + error);
        });
        return error.Split(": ")[1].Trim();
    }
}
