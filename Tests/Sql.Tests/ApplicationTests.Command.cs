using System.Collections.Concurrent;
using Microsoft.Extensions.DependencyInjection;
using Parquet.Serialization;
using Quorleans.GrainInterfaces;
using Quorleans.Tests.Shared;

namespace Quorleans.Sql.Tests;

public sealed partial class ApplicationTests
{
    private const string Endless = "select sum(hash(range)) from range(1000000000000000), held";

    [Theory]
    [InlineData("table", true, "Product        Price  l\n=1\\x1b\\u009b\"  -1.50  [nan]\n")]
    [InlineData("csv", false, "\"Product\",\"Price\",\"l\"\n\"'=1\e\u009b\"\"\",-1.50,\"[NaN]\"\n")]
    [InlineData("csv", true, "\"Product\",\"Price\",\"l\"\n\"'=1\\x1b\\u009b\"\"\",-1.50,\"[NaN]\"\n")]
    [InlineData("jsonl", true, "{\"Product\":\"=1\\u001B\\u009b\\\"\",\"Price\":-1.50,\"l\":[\"NaN\"]}\n")]
    public async Task StoredText_StaysText(string format, bool isTerminal, string expected)
    {
        await app.WriteAsync(GrainId.Create("text", "a"), new Line("=1\e\u009b\"", 1, -1.50m));
        (_, string output, string error) =
            await app.RunAsync(["sql", "select Product, Price, ['nan'::double] l from Text", "--format", format], isTerminal: isTerminal);
        Assert.True(expected == output, output + error);
    }

    [Fact]
    public async Task Parquet_HasExactSums_ForAnotherLibrary()
    {
        await app.WriteAsync(GrainId.Create("sale", "a"), new Line("tea", 1, 1234567890123456.78m));
        string file = app.PathOf("sales.parquet");
        await app.PrintAsync("sql", "select Product, Price, sum(Quantity + 9007199254740992) n from sale group by all", "--output", file);
        await using FileStream stream = File.OpenRead(file);
        var row = Assert.Single((await ParquetSerializer.DeserializeUntypedAsync(stream, cancellationToken: Cancel)).Data);
        Assert.Equal(["tea", 1234567890123456.78m, 9007199254740993m], [row["Product"], row["Price"], row["n"]]);
    }

    [Fact]
    public async Task Pipe_RunsItsQueries_UntilOneFails()
    {
        await app.WriteAsync(GrainId.Create("pipe", "a"), new Customer("ann"));
        (int status, string output, _) =
            await app.RunAsync(["sql", "--json"], "select ';\n' a; -- it's; so\nselect Name\nfrom pipe;;\nfrom nothing;\nselect 3");
        Assert.Equal((1, "{\"a\":\";\\n\"}\n{\"Name\":\"ann\"}\n"), (status, output));
        Assert.Matches("pipe +Name +VARCHAR", await app.PrintAsync("sql", "--schema"));
    }

    [Theory]
    [InlineData("from order", 2, "needs double quotes: \"order\"")]
    [InlineData("delete from cart", 2, "only a query")]
    [InlineData("select 1; select 2", 2, "one query")]
    [InlineData("from nothing", 1, "--schema")]
    [InlineData("from read_text('SECRET')", 1, "only read the grains")]
    [InlineData("select if(range < 200000, 1, error('late')) from range(200001)", 1, "late")]
    [InlineData("select abs('a'::varchar, 2)", 1, "functions: abs(")]
    [InlineData("select least(sum(1.25), 4.555)", 1, "round from 3 to 2 digits")]
    [InlineData("select sum(1.25) union all select sum(1.25 * 1.25)", 1, "::decimal(38, 4)")]
    [InlineData("select [sum(1.25)] union all select [1.125]", 1, "round from 3 to 2 digits")]
    public async Task FailingQuery_PrintsNoRow(string query, int expected, string message)
    {
        (int status, string output, string error) =
            await app.RunAsync(["sql", query.Replace("SECRET", app.PathOf("secret"), StringComparison.Ordinal)]);
        Assert.Contains(message, error, StringComparison.Ordinal);
        Assert.Equal((expected, ""), (status, output));
    }

    [Theory]
    [InlineData("least(sum(1.25)::decimal(38, 3), 1.125)", "1.125")]
    [InlineData("sum(1.26)::decimal(38, 1)", "1.3")]
    [InlineData("round(sum(1.26), 1) + 0.001", "1.301")]
    [InlineData("sum(1.25) < 1.251 and 1e999 > 0", "true")]
    public async Task Decimals_ThatAreExactOrRoundedOnPurpose_AreNotRefused(string value, string expected) =>
        Assert.Equal($"{{\"x\":{expected}}}\n", await app.PrintAsync("sql", $"select {value} x", "--json"));

    [Fact]
    public async Task LargeResult_EndsAtItsLimit()
    {
        (int status, string output, string error) = await app.RunAsync(["sql", "from range(20000000)", "--max-result", "1"]);
        Assert.Contains("more than 1 MiB", error, StringComparison.Ordinal);
        Assert.Equal((1, ""), (status, output));
    }

    [Theory]
    [InlineData("[to_microseconds(1234567)]", 0, "warning: Parquet cuts the intervals of x")]
    [InlineData("to_seconds(-1)", 1, "negative intervals; epoch_us")]
    public async Task Parquet_ExplainsItsIntervals(string value, int expected, string message)
    {
        (int status, _, string error) = await app.RunAsync(["sql", $"select {value} x", "--format", "parquet"]);
        Assert.Contains(message, error, StringComparison.Ordinal);
        Assert.Equal(expected, status);
    }

    [Fact]
    public async Task GrainsAsMapKeys_HaveTheFormOfTheirKey()
    {
        ICustomerGrain buyer = app.Services.GetRequiredService<IGrainFactory>().GetGrain<ICustomerGrain>(255);
        await app.WriteAsync(GrainId.Create("votes", "a"), new Dictionary<ICustomerGrain, int> { [buyer] = 7 });
        Assert.Equal("{\"k\":[255]}\n", await app.PrintAsync("sql", "select map_keys(_value) k from votes", "--json"));
    }

    [Fact]
    public async Task Hangup_LeavesNoFile()
    {
        using TestDirectory folder = TestDirectory.OnDisk();
        await app.WriteAsync(GrainId.Create("held", "a"), new Customer("ann"));
        await using ChildProcess cli = await StartAsync(folder, Endless);
        await Eventually.Holds("the database", () => Directory.GetFiles(folder.Path, "*.db", SearchOption.AllDirectories).Length > 0);
        await cli.SignalAsync("HUP");
        Assert.NotEqual(0, await cli.WaitAsync());
        Assert.Empty(Directory.GetFileSystemEntries(folder.Path));
    }

    [Fact]
    public async Task Interrupt_LeavesNoCaptureAndNoFile_AndRemovesThoseOfAKilledRun()
    {
        using TestDirectory folder = TestDirectory.OnDisk();
        await app.WriteAsync(GrainId.Create("held", "a"), new Customer("ann"));
        await using (ChildProcess killed = await StartAsync(folder, Endless))
        {
            await Eventually.Holds("the database", () => Directory.GetFiles(folder.Path, "*.db", SearchOption.AllDirectories).Length > 0);
            await killed.KillAsync();
        }

        TaskCompletionSource resume = new();
        ConcurrentDictionary<long, bool> captures = WatchCaptures(resume.Task);
        try
        {
            await using ChildProcess cli = await StartAsync(folder, Endless);
            await Eventually.Holds("a read of the capture", () => !captures.IsEmpty);
            await cli.SignalAsync("INT");
            await AssertCleanFailureAsync(cli, "cancelled", folder, captures);
        }
        finally
        {
            resume.SetResult();
        }
    }

    [Fact]
    public async Task FullDisk_LeavesNoCaptureAndNoFile()
    {
        using TestDirectory folder = TestDirectory.OnSmallFileSystem(2);
        await app.WriteAsync(GrainId.Create("large", "a"), new Customer(new string('x', 3_000_000)));
        foreach (string query in (string[])["from large", "from range(1000000)"])
        {
            ConcurrentDictionary<long, bool> captures = WatchCaptures(Task.CompletedTask);
            await using ChildProcess cli = await StartAsync(folder, query);
            await AssertCleanFailureAsync(cli, "TMPDIR", folder, captures);
        }
    }

    private static async Task AssertCleanFailureAsync(
        ChildProcess cli, string message, TestDirectory folder, ConcurrentDictionary<long, bool> captures)
    {
        Assert.Equal(1, await cli.WaitAsync());
        Assert.Contains(message, cli.Error, StringComparison.Ordinal);
        Assert.Empty(Directory.GetFileSystemEntries(folder.Path));
        await Eventually.Holds("the end of the capture", () => !captures.IsEmpty && !captures.Values.Contains(false));
    }

    /// <returns>Whether each capture whose states were read has ended, by its ticket.</returns>
    private ConcurrentDictionary<long, bool> WatchCaptures(Task resume)
    {
        ConcurrentDictionary<long, bool> captures = [];
        app.Before = call =>
        {
            object? argument = call.Request.GetArgumentCount() == 1 ? call.Request.GetArgument(0) : null;
            if (call.MethodName == nameof(IRaftReplicaGrain.EndCapture)) captures.TryUpdate((long)argument!, true, false);
            if (argument is not CaptureRange range || !range.From.AsSpan().SequenceEqual("$grains/"u8)) return Task.CompletedTask;
            captures.TryAdd(range.Ticket, false);
            return resume;
        };
        return captures;
    }

    private Task<ChildProcess> StartAsync(TestDirectory folder, string query) => ChildProcess.StartAsync(
        Programs.Client, ["sql", query, "--output", Path.Combine(folder.Path, "out.csv"), .. app.Address],
        environment: new Dictionary<string, string>
        {
            ["PATH"] = Programs.PathWithSqlEngine, ["TMPDIR"] = folder.Path, ["DOTNET_EnableDiagnostics"] = "0",
        });
}
