using System.Data.Common;
using System.Diagnostics;
using System.Globalization;
using System.Numerics;
using Dapper;
using DuckDB.NET.Data;
using Quorleans.Tests.Shared;

namespace Quorleans.Sql.Tests;

// An answer is that of C# on the grains' states, or an error with the expression to use.
public sealed partial class ApplicationTests
{
    private static readonly DateTime Noon = new(2026, 7, 1, 12, 0, 0, DateTimeKind.Utc);

    /// <summary>QUORLEANS_SQL_SEED is the first seed, and QUORLEANS_SQL_MINUTES continues with further ones.</summary>
    [Fact]
    public async Task GeneratedQueries_HaveTheAnswersOfLinq()
    {
        (int first, int minutes, Stopwatch clock) = (Setting("SEED"), Setting("MINUTES"), Stopwatch.StartNew());
        (int seed, long answers, List<string> failures) = (first, 0, []);
        for (; failures.Count < 20 && (seed < first + Depth.Of(2 * Domain.All.Length) || clock.Elapsed.TotalMinutes < minutes); seed++)
        {
            using LocalZone zone = new(seed % 2 == 0 ? "America/St_Johns" : "Europe/Berlin");

            // The number of types is odd, so each meets both zones. The few seeds of a quick run get times, enums and integers.
            Task<int> round = Domain.All[((2 * seed) + 11) % Domain.All.Length].CompareAsync(app, new Random(seed));
            if (await Record.ExceptionAsync(() => round) is { } failure) failures.Add($"QUORLEANS_SQL_SEED={seed}: {failure.Message}");
            else answers += await round;
        }

        TestContext.Current.SendDiagnosticMessage($"{seed - first} seeds, {answers} answers");
        Assert.True(failures.Count == 0, string.Join("\n\n", failures));

        static int Setting(string name) =>
            int.Parse(Environment.GetEnvironmentVariable($"QUORLEANS_SQL_{name}") ?? "0", CultureInfo.InvariantCulture);
    }

    [Theory]
    [InlineData("sum(Total - Discount.Item)", "480.00")]
    [InlineData("sum(Place.Item1 + 1)", "10")]
    [InlineData("sum(Total) filter ('é' <> '' and Priority >= 'High')", "350.00")]
    [InlineData("max(coalesce(nullif(Priority, 'Low'), 'Normal'))", "Critical")]
    [InlineData("count(*) filter (Priority = 'Nothing' or Priority like 'H%' or lower(Priority) = 'low')", "2")]
    [InlineData("max(Priority::varchar)", "Normal")]
    [InlineData("count(*) filter (ticket.Priority[:2] = 'Hi' or Priority collate nocase = 'LOW')", "2")]
    [InlineData("sum(enum_number(Priority))", "12")]
    [InlineData("count(*) filter (has_flag(Access, 'Read, Write') or has_flag(Access, 8))", "1")]
    [InlineData("max(Extra['score']::int)", "11")]
    [InlineData("max(Extra['score'])", "error: x::double")]
    [InlineData("max(Extra['source']) ->> '$'", "web")]
    [InlineData("max((select _key from ticket order by Extra['source'], Extra['stars'] desc limit 1))", "3")]
    [InlineData("max(coalesce(Extra['score'], Extra['stars']))", "error: x::double")]
    [InlineData("max(Extra[case when Quantity > 1 then 'score' else 'stars' end])", "error: x::double")]
    [InlineData("arg_max(_key, Extra['score'])", "error: x::double")]
    [InlineData("count(*) filter (Extra['rate'] > 0)", "error: round the JSON")]
    [InlineData("count(*) filter (Quantity >= '2.4')", "error: round the text")]
    [InlineData("count(*) filter (Priority >= 'high')", "error: enum_number")]
    [InlineData("count(*) filter (Priority >= (select 'High'))", "error: enum_number")]
    [InlineData("count(*) filter (has_flag(Access, 'Reed'))", "error: 'Reed' is no member")]
    [InlineData("count(*) filter (Priority = 5)", "1")]
    [InlineData("count(*) filter (coalesce(Priority, 'none') >= 'High')", "error: enum_number")]
    [InlineData("max((select max(p) from (select Priority p from ticket union all select 'Low')))", "error: enum becomes text")]
    [InlineData("max((select max(p) from (select Priority::varchar p from ticket union all select 'Low')))", "Normal")]
    [InlineData("count(*) filter ((Extra->>'rate') = 0)", "error: round the JSON")]
    [InlineData("""
        select max("1_max((Priority >= 'High'))") from (pivot ticket on Quantity in (1) using max(Priority >= 'High'), count(*))
        """, "error: enum_number")]
    [InlineData("lag(Quantity, 1, 2.4) over ()", "error: default of LAG")]
    [InlineData("with recursive r(x) as (select 2 union all select x * 1.4 from r where x < 9) select max(x) from r", "error: recursion")]
    [InlineData("least(sum(Total), 4.555)", "error: round from 3 to 2")]
    public async Task Expression_HasOneAnswer_InTheApplicationAndTheCommand(string expression, string expected)
    {
        await using GrainDatabase db = await OpenTicketsAsync();
        string query = $"select ({expression})::varchar x from ticket";
        (int status, string output, string error) = await app.RunAsync(["sql", query]);
        if (expected.Split("error: ") is [_, var message])
        {
            Assert.Contains(message, Assert.ThrowsAny<DbException>(() => db.Connection.ExecuteScalar(query)).Message);
            Assert.True(status == 1 && error.Contains(message, StringComparison.Ordinal), error);
            return;
        }

        Assert.Equal((expected, $"x\n{expected}\n"), (db.Connection.ExecuteScalar<string>(query), output));
        Assert.DoesNotContain("warning", error);
        Assert.Empty(db.Warnings);
    }

    [Theory]
    [InlineData("select Total * $p, Total * $p as named, Total * $p other, first: $p, Quantity from ticket")]
    [InlineData("select distinct count(*) filter (Priority >= 'High'), max(Total + $p) -- the end\n from ticket;")]
    [InlineData("select * from (select Total is distinct from $p, [$p, 1][1], $p from ticket) order by 1")]
    [InlineData("from ticket select (select max(Total) + $p from ticket), columns('^(Total|Quantity)$') * $p limit 1")]
    [InlineData("select unnest({'a': $p, 'b': 1}), {'order': $p}.order, unnest([$p])")]
    [InlineData("select percentile_disc(0.5) within group (order by Total + $p) from ticket where (select 1e999 > $p)")]
    [InlineData("select Total > ? from ticket union all select true")]
    public async Task Column_WithoutAnAlias_HasTheNameThatTheDriverGivesIt(string query)
    {
        await using GrainDatabase db = await OpenTicketsAsync();
        using DbCommand ours = db.Connection.CreateCommand(), drivers = new DuckDBCommand { Connection = db.Connection };
        Assert.Equal(NamesOf(drivers), NamesOf(ours));
        Assert.Empty(db.Warnings);

        string[] NamesOf(DbCommand command)
        {
            command.CommandText = query;
            command.Parameters.Add(query.Contains('?') ? new DuckDBParameter(2.5) : new DuckDBParameter("p", 2.5));
            using DbDataReader reader = command.ExecuteReader();
            return [.. Enumerable.Range(0, reader.FieldCount).Select(reader.GetName)];
        }
    }

    [Theory]
    [InlineData("Priority >= 'High'")]
    [InlineData("Priority >= $name")]
    [InlineData("Priority >= $member")]
    [InlineData("Quantity >= $average")]
    public async Task Comparison_KeepsItsAnswer_WhenItsColumnIsUsedByName_OrPivoted(string condition)
    {
        await using GrainDatabase db = await OpenTicketsAsync();
        string rows = $"select Total, {condition} from ticket", sum = $"select sum(Total) filter (\"({condition})\")";
        Assert.Equal(350, Ask($"{sum} from ({rows})"));
        Assert.Equal(700, Ask($"create temp table t as {rows}; insert into t by name {rows}; {sum} from t"));
        Assert.Empty(db.Warnings);
        string pivot = $"pivot ticket on {condition} using sum(Total) group by _key";
        Assert.Equal(350, Ask($"select sum(\"true\") from ({pivot})"));
        Assert.Equal(350, Ask($"select sum(p.\"true\") as \"true\" from ({pivot} order by \"false\") p"));

        decimal Ask(string query) =>
            db.Connection.ExecuteScalar<decimal>(query, new { name = "High", member = Priority.High, average = 2.4m });
    }

    [Fact]
    public async Task TimesAsKeys_WithEscapedOffsets_AreNotOrderedByTheirClocks()
    {
        // These replace all states of the generated queries.
        await Task.WhenAll(Enumerable.Range(0, 12).Select(key => app.ImportAsync(Application.IdOf("oftime", key), """
            {"Pairs":{"2026-10-25T02:30:00\u002B02:00":"2026-01-01T00:00:00Z","2026-10-25T02:10:00\u002B01:00":"2026-01-01T00:00:00Z"}}
            """)));
        (_, _, string error) = await app.RunAsync(["sql", "select max(x) from (select unnest(map_keys(Pairs)) x from oftime)"]);
        Assert.Contains("use x::timestamptz for a key of Pairs", error);
    }

    [Theory]
    [InlineData("Quantity >= @average", 2)]
    [InlineData("Total>=@total", 1)]
    [InlineData("@Total >= $total", 1)]
    [InlineData("Placed >= $since + interval 1 hour", 3)]
    [InlineData("date_diff('hour', Placed::timestamp, @since) > 0 and @since - Placed::timestamp > interval 1 minute", 2)]
    [InlineData("to_base64(encode(Phone[:1])) = @bytes and encode(Phone[:1]) = @bytes", 4)]
    [InlineData("length(@nul) = 3", 4)]
    [InlineData("Priority = $high", 1)]
    [InlineData("Priority in @some and Quantity < @one + @one", 1)]
    [InlineData("Priority in @none", 0)]
    [InlineData("Hours[@high] = 1 and Quantity < @high", 1)]
    [InlineData("Priority = @text or Priority in (@text)", 0)]
    [InlineData("@text = $a$'; @total --$a$ /* /* @one */ ' */ and '@one' <> e'\\'' and Quantity > @one -- ;", 3)]
    public async Task Parameter_MeansTheSameAsInCSharp(string condition, int expected)
    {
        using LocalZone zone = new("Europe/Berlin");
        await using GrainDatabase db = await OpenTicketsAsync();
        var values = new
        {
            average = 2.4, total = 200m, since = Noon.ToLocalTime(), high = Priority.High, one = 1, text = "'; @total --",
            some = (Priority[])[Priority.Low, Priority.High], none = Array.Empty<Priority>(), bytes = "+"u8.ToArray(), nul = "a\0b",
        };
        Assert.Equal(expected, await db.Connection.ExecuteScalarAsync<int>($"select count(*) from ticket where {condition}", values));
        Assert.DoesNotContain(db.Warnings, static warning => warning.Contains("without the checks", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("select strftime(@day, '%x') = @date and date_trunc('day', @day)::date::varchar = @date")]
    [InlineData("select strftime(@day, '%x') = @date and date_trunc('day', @day)::date::varchar = @date from ticket where Placed = @noon")]
    [InlineData("select hour(@noon) = 14 and @day::date::varchar = @date from ticket where Placed = date_trunc('hour', @noon)")]
    [InlineData("select true from ticket where Placed = (@noon::timestamp at time zone 'Europe/Berlin')")]
    [InlineData("select true from ticket where epoch(Placed) = date_part('epoch', @noon)")]
    [InlineData("select epoch(@noon) = epoch(@date::timestamp) + 12 * 3600")]
    [InlineData("with given as (select @day as x) select x = @date::date from given")]
    [InlineData("with given as (select @noon as x) select true from ticket, given where Placed = x and Quantity = 1")]
    [InlineData("create temp table w(t timestamp, d date, z timestamptz); insert into w values (@noon, @day, @noon); "
        + "select hour(t) = 14 and d::varchar = @date and hour(z) = 12 from w")]
    public async Task LocalTime_KeepsItsDateAndHour_UnlessItMeetsAnInstant(string sql)
    {
        using LocalZone zone = new("Europe/Berlin");
        await using GrainDatabase db = await OpenTicketsAsync();
        DateTime noon = Noon.ToLocalTime();
        Assert.True(db.Connection.QuerySingle<bool>(sql, new { noon, day = noon.Date, date = $"{DateOnly.FromDateTime(noon):O}" }));
    }

    [Theory]
    [InlineData(77)]
    [InlineData("77")]
    public async Task EnumBesideANumberWithoutAName_IsRefused_WithTheExpressionToUse(object unnamed)
    {
        await using GrainDatabase db = await OpenTicketsAsync();
        DbException refusal = await Assert.ThrowsAnyAsync<DbException>(() => db.Connection.QueryAsync(
            "from ticket where greatest(Priority, @unnamed) < @high", new { unnamed, high = Priority.High }));
        Assert.Contains("enum_number(x)", refusal.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("select coalesce(Priority, 'none') p from ticket group by 1 order by 1")]
    [InlineData("select case when Quantity > 1 then Priority else 'Few' end p from ticket order by all")]
    [InlineData("select Priority p from ticket union all select 'Total' order by p")]
    [InlineData("select first(Priority order by coalesce(Priority, 'none')) p from ticket")]
    [InlineData("select Priority p from ticket qualify rank() over (order by coalesce(Priority, 'none')) = 1")]
    public async Task SortByAnEnumWithALabel_UsesTheAlphabet_AndWarns(string query)
    {
        await using GrainDatabase db = await OpenTicketsAsync();
        Assert.Equal("Critical", db.Connection.QueryFirst<string>(query));
        Assert.Contains("an enum becomes text", Assert.Single(db.Warnings));

        (_, string output, string error) = await app.RunAsync(["sql", query]);
        Assert.StartsWith("p\nCritical\n", output);
        Assert.Equal(2, error.Split("an enum becomes text").Length);
    }

    [Theory]
    [InlineData("Day = $now", 4, false)]
    [InlineData("$local = Day", 4, false)]
    [InlineData("Day <> $now", 0, false)]
    [InlineData("Day in @both", 4, false)]
    [InlineData("Day = $now and Placed > $now", 3, false)]
    [InlineData("Day = $now group by Day = $now having Day = $now", 4, false)]
    [InlineData("Day >= $now::date and Day >= $today", 4, false)]
    [InlineData("Day >= $now", 0, true)]
    [InlineData("Day between $now and $now", 0, true)]
    [InlineData("Day = $instant", 0, true)]
    public async Task TimeBesideADate_EqualsItsDay_OrWarns(string condition, int expected, bool warns)
    {
        using LocalZone zone = new("Europe/Berlin");
        await using GrainDatabase db = await OpenTicketsAsync();
        var values = new
        {
            now = Noon, today = Noon.Date, both = (DateTime[])[Noon, Noon.AddDays(1)], instant = new DateTimeOffset(Noon),
            local = new DateTime(2026, 7, 1, 0, 30, 0, DateTimeKind.Local),
        };
        string query = $"select count(*) from (select Placed, Placed::date as Day from ticket) where {condition}";

        Assert.Equal(expected, db.Connection.ExecuteScalar<int>(query, values));
        if (warns) Assert.Contains("to compare days", Assert.Single(db.Warnings));
        else Assert.Empty(db.Warnings);
    }

    [Theory]
    [InlineData("map_keys(Pairs)[1] = @now", 0, true)]
    [InlineData("map_keys(Pairs)[1] = @now::date", 1, false)]
    [InlineData("map_keys(Pairs)[1] = @today", 1, false)]
    [InlineData("map_keys(Pairs)[1]::date = @now", 1, false)]
    [InlineData("Computed in (@now, @now)", 0, true)]
    [InlineData("@now <> Computed", 1, true)]
    [InlineData("Computed = @now", 0, true)]
    [InlineData("Computed = @today", 1, false)]
    [InlineData("Plain = @now and cardinality(Pairs) = 1", 1, false)]
    public async Task TimeBesideADateAsText_FindsItsDay_OrWarns(string condition, int expected, bool warns)
    {
        DateOnly day = DateOnly.FromDateTime(Noon);
        Sample<DateOnly> state = new() { Plain = day, Added = day, Pairs = { [day] = day } };
        await app.WriteAsync(Application.IdOf("ofday", 0), state);
        await using GrainDatabase db = await app.States.OpenSqlAsync(["ofday"], cancellationToken: Cancel);
        string query = $"select count(*) from ofday where _key = 0 and {condition}";

        Assert.Equal(expected, db.Connection.ExecuteScalar<int>(query, new { now = Noon, today = Noon.Date }));
        if (warns) Assert.Contains("to compare days", Assert.Single(db.Warnings));
        else Assert.Empty(db.Warnings);
    }

    [Fact]
    public async Task ReportOf07_WithAMixedLabelAndAHugeSum_KeepsWorking()
    {
        await using GrainDatabase db = await OpenTicketsAsync();
        using DbDataReader reader = await db.Connection.ExecuteReaderAsync(
            "select coalesce(Priority, 'All'), sum(Quantity * 2000000000000000000) from ticket group by rollup(Priority) order by 2, 1");
        using System.Data.DataTable table = new();
        table.Load(reader);
        Assert.Equal(["All", 2e19m], table.Rows[^1].ItemArray);
        Assert.Contains(db.Warnings, static warning => warning.Contains("an enum becomes text", StringComparison.Ordinal));
    }

    [Fact]
    public async Task SumsAndTimes_HaveTheirUsualTypes_AndThoseOfEarlierPrograms()
    {
        const string sum = "select sum(Quantity) as Value from ticket";
        await using GrainDatabase db = await OpenTicketsAsync();
        DbConnection sql = db.Connection;
        Assert.Equal((10, 10, 10), (sql.ExecuteScalar<int>(sum), sql.QuerySingle<decimal>(sum), sql.QuerySingle<Row<long>>(sum).Value));
        Assert.Equal((10, 10), (sql.ExecuteScalar<BigInteger>(sum), sql.QuerySingle<Row<BigInteger>>(sum).Value));
        Assert.IsType<BigInteger>(sql.ExecuteScalar("select sum(Quantity)::hugeint from ticket"));
        Assert.Equal(4m * long.MaxValue, sql.ExecuteScalar<decimal>($"select sum({long.MaxValue}) from ticket"));
        using DbDataReader reader =
            await sql.ExecuteReaderAsync("select sum(Quantity), min(Placed), list(Placed), min(Placed)::timestamp from ticket");
        Assert.True(reader.Read());
        Assert.Equal((10, 10, Noon), (reader.GetFieldValue<BigInteger>(0), reader.GetInt32(0), reader.GetFieldValue<DateTimeOffset>(1)));
        Assert.Equal(
            [DateTimeKind.Utc, DateTimeKind.Utc, DateTimeKind.Unspecified],
            [reader.GetDateTime(1).Kind, ((List<DateTime>)reader[2])[0].Kind, reader.GetDateTime(3).Kind]);
    }

    [Fact]
    public async Task SumWithoutDapper_HasTheDriversTypeAndReader()
    {
        await using GrainDatabase db = await OpenTicketsAsync();
        using DbCommand command = db.Connection.CreateCommand();
        command.CommandText = "select sum(Quantity) from ticket";
        Assert.Equal(10, Assert.IsType<BigInteger>(command.ExecuteScalar()));
        using DuckDBDataReader reader = Assert.IsType<DuckDBDataReader>(command.ExecuteReader());
        Assert.True(reader.Read());
        Assert.Equal(10, reader.GetInt64(0));
    }

    [Fact]
    public async Task SeveralResultsWithoutDapper_HaveTheDriversReader_AndAreChecked()
    {
        await using GrainDatabase db = await OpenTicketsAsync();
        const string count = "select count(*) from ticket where Priority > @low";
        long expected = db.Connection.ExecuteScalar<long>(count, new { low = Priority.Low });
        using DuckDBCommand command = Assert.IsType<DuckDBCommand>(db.Connection.CreateCommand(), exactMatch: false);
        command.CommandText = $"select sum(Quantity) from ticket; {count};";
        command.Parameters.Add(new DuckDBParameter("low", "Low"));
        using (DuckDBDataReader reader = command.ExecuteReader(System.Data.CommandBehavior.CloseConnection))
        {
            Assert.True(reader.NextResult() && reader.Read());
            Assert.Equal(expected, reader.GetInt64(0));
        }

        Assert.Equal(System.Data.ConnectionState.Closed, db.Connection.State);
    }

    [Fact]
    public async Task DriversFeatures_KeepWorking()
    {
        await using GrainDatabase db = await OpenTicketsAsync();
        using (SqlMapper.GridReader results = db.Connection.QueryMultiple(
            "create temp table t as from ticket where Priority > @low; select count(*) from t; select min(Priority) as Value from t;--",
            new { low = Priority.Low }))
        {
            Assert.Equal((3, Priority.Normal), (results.ReadSingle<int>(), results.ReadSingle<Row<Priority>>().Value));
        }

        Assert.Equal(2, db.Connection.Execute("delete from t where Priority >= 'High'"));
        foreach (string query in (string[])["select ? - ?", "select $1 - $2", "select $a - $b + $a - $a", "select -?2 + ?1"])
        {
            using DuckDBCommand command = ((DuckDBConnection)db.Connection).CreateCommand();
            command.CommandText = query;
            command.Parameters.AddRange((DuckDBParameter[])[new(5), new(1.5m)]);
            Assert.Equal(3.5m, command.ExecuteScalar());
        }

        Assert.Equal((150, 200), db.Connection.QuerySingle<(decimal, decimal)>(
            "pivot (select Quantity, Total from ticket where Priority >= 'High') on Quantity > 3 using sum(Total)"));
        Assert.Empty(db.Warnings);
        Assert.NotEmpty(db.Connection.Query("summarize ticket"));
        Assert.Contains("ordered as text", db.Warnings[^1]);
    }

    [Fact]
    public async Task Csv_SaysThatItProtectsTexts_UnlessItIsRaw()
    {
        string[] words = ["sql", "select '+1 555' p", "--format", "csv"];
        Assert.Contains("1 text got a leading '", (await app.RunAsync(words)).Error);
        Assert.Equal("\"p\"\n\"+1 555\"\n", await app.PrintAsync([.. words, "--raw"]));
        Assert.Equal(2, (await app.RunAsync(["sql", "select 1", "--raw"])).Status);
    }

    [Theory]
    [InlineData(Application.Width - 4, true, "", false)]
    [InlineData(Application.Width - 3, true, "", true)]
    [InlineData(Application.Width, false, "", false)]
    [InlineData(Application.Width, true, "table", false)]
    [InlineData(1, false, "vertical", true)]
    public async Task Rows_AreVertical_IfTheyDoNotFitTheTerminal(int length, bool isTerminal, string format, bool isVertical)
    {
        string text = new('x', length);
        string[] words = ["sql", $"select 1 id, '{text}' t", .. format == "" ? [] : (string[])["--format", format]];
        Assert.Equal(
            isVertical ? $"-- row 1 --\nid  1\nt   {text}\n" : $"id  t\n 1  {text}\n", (await app.RunAsync(words, "", isTerminal)).Output);
    }

    private async Task<GrainDatabase> OpenTicketsAsync()
    {
        Priority[] priorities = [Priority.Low, Priority.Normal, Priority.High, Priority.Critical];
        await Task.WhenAll(priorities.Select((priority, i) => app.WriteAsync(Application.IdOf("ticket", i), new Ticket(
            priority, (Access)i, i + 1, 50m * (i + 1), new(i == 3 ? 20 : 0), (i, 0), Noon.AddHours(i).ToLocalTime(), $"+1 555 010{i}",
            new() { ["score"] = 8 + i, ["rate"] = 0.4, ["source"] = "web", ["stars"] = i }, new() { [priority] = 1 }))));
        return await app.States.OpenSqlAsync(["ticket"], cancellationToken: Cancel);
    }

    private sealed record Row<T>(T Value);

    /// <summary>Changes the time zone of the process, except on Windows.</summary>
    private sealed class LocalZone : IDisposable
    {
        private readonly string? _before = Environment.GetEnvironmentVariable("TZ");

        public LocalZone(string name)
        {
            Set(name);
            Assert.True(OperatingSystem.IsWindows() || TimeZoneInfo.Local.BaseUtcOffset != TimeSpan.Zero, "The machine lacks tzdata.");
        }

        public void Dispose() => Set(_before);

        private static void Set(string? name)
        {
            Environment.SetEnvironmentVariable("TZ", name);
            TimeZoneInfo.ClearCachedData();
        }
    }
}
