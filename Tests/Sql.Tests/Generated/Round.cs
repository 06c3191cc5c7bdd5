using System.Data;
using System.Data.Common;
using System.Text.Json.Nodes;
using Dapper;

namespace Quorleans.Sql.Tests;

/// <summary>Stores states of several class versions, and compares LINQ on the provider's reads with Dapper and with the CLI.</summary>
internal sealed class Round<T>(Application app, Domain<T> domain, Random random) where T : notnull
{
    private const int States = 12, Questions = 24;
    private readonly T[] _values =
        [.. Enumerable.Range(0, 7).Select(_ => domain.Next(random)), .. typeof(T).IsValueType ? (T[])[default!] : []];

    private Sample<T>[] _states = [];

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public async Task<int> RunAsync()
    {
        Sample<T>.Initial = Next();
        await Task.WhenAll(Enumerable.Range(0, States).Select(key => StoreAsync(key, NewState(), random.Next(8))));
        _states = await Task.WhenAll(Enumerable.Range(0, States).Select(key => app.ReadAsync<Sample<T>>(IdOf(key))));
        await using (GrainDatabase db = await app.States.OpenSqlAsync([domain.Table], cancellationToken: Cancel))
        {
            foreach (Question<T> question in Ask(Questions, hasParameters: true)) AssertAnswer(question, Query(db, question));
            Assert.DoesNotContain(db.Warnings, static warning => !IsExpected(warning));

            // Dapper cannot map a Version.
            string query = $"select Plain from {domain.Table} order by _key";
            if (typeof(T) != typeof(Version))
                Assert.Equal(_states.Select(static state => state.Plain), db.Connection.Query<Sample<T>>(query).Select(InZoneOfStates));
        }

        int compared = await AskCommandAsync("Computed", "Added", "Changed");
        await app.States.RewriteAsync([domain.Table], cancellationToken: Cancel);
        return Questions + compared + await AskCommandAsync("Computed");
    }

    // The manual promises this warning when a date counts as its midnight beside a time of day, which only the parameter c has.
    private static bool IsExpected(string warning) =>
        typeof(T) == typeof(DateOnly) && warning[1..].StartsWith("c has a time of day", StringComparison.Ordinal);

    private static void AssertAnswer(Question<T> question, string? actual) =>
        Assert.True(question.Expected == (actual ?? ""), $"{question}\nLINQ: {question.Expected}\nSQL:  {actual}");

    private static string? Query(GrainDatabase db, Question<T> question)
    {
        try
        {
            // Dapper passes a TimeOnly only with a DbType.
            DynamicParameters parameters = new();
            foreach ((string name, object? one) in question.Parameters) parameters.Add(name, one, one is TimeOnly ? DbType.Time : null);
            return db.Connection.ExecuteScalar<string>(question.Sql, parameters);
        }
        catch (DbException e)
        {
            return question.Follow(e.Message) ? Query(db, question) : e.Message;
        }
    }

    private T InZoneOfStates(Sample<T> row, int key) =>
        (row.Plain, _states[key].Plain) is (DateTime { Kind: DateTimeKind.Utc } time, DateTime { Kind: DateTimeKind.Local })
            ? (T)(object)time.ToLocalTime()
            : row.Plain;

    /// <param name="doubtful">The members whose answers may differ, if the CLI warns of them. It must warn of no other.</param>
    private async Task<int> AskCommandAsync(params string[] doubtful)
    {
        (Queue<Question<T>> open, int compared) = (new(Ask(Questions / 2, hasParameters: false)), 0);
        while (open.Count > 0)
        {
            (int status, string output, string error) =
                await app.RunAsync(["sql", "--json", "--type", domain.Table], string.Join(";\n", open.Select(static one => one.Sql)));
            string[] warned = [.. error.Split("warning: ").Skip(1).Select(static warning => warning.Split(' ', '.')[1])];
            Assert.True(!warned.Except(doubtful).Any(), error);
            foreach (string line in output.Split('\n', StringSplitOptions.RemoveEmptyEntries))
            {
                if (open.Dequeue() is var question && warned.Any(question.Position.Contains)) continue;
                AssertAnswer(question, (string?)JsonNode.Parse(line)![0]);
                compared++;
            }

            // The catalog has no type for a computed property, and no column if each record omits its value.
            if (status == 0 || open.Peek().Follow(error.Split("error: ")[^1])) continue;
            Assert.True(open.Peek().Position == "Computed", $"{open.Peek()}\n{error}");
            open.Dequeue();
        }

        return compared;
    }

    private Question<T>[] Ask(int count, bool hasParameters) =>
    [
        .. Enumerable.Range(0, count).Select(_ =>
            new Question<T>(domain, _states, () => random.Next(4) == 0 ? domain.Next(random) : Next(), random, hasParameters)),
    ];

    private GrainId IdOf(int key) => Application.IdOf(domain.Table, key);

    private T Next() => random.Pick(_values);

    private List<T> Some() => [.. random.GetItems(_values, random.Next(4))];

    private Sample<T> NewState() => new()
    {
        Plain = Next(), Added = Next(), Nested = random.Next(4) == 0 ? default : new(Next()), Items = Some(),
        Maybe = random.Next(2) == 0 ? null : new(Next()), Pairs = Some().Distinct().ToDictionary(static key => key, _ => Next()),
        Changed = new() { Front = Some(), Back = Some() },
    };

    // Each bit of the version undoes one change of the class.
    private async Task StoreAsync(int key, Sample<T> state, int version)
    {
        await app.WriteAsync(IdOf(key), state);
        JsonObject json = JsonNode.Parse(await app.ReadRecordAsync(IdOf(key)))!.AsObject();
        if ((version & 1) != 0) json.Remove(json.ContainsKey("Added") ? "Added" : "#Added");
        if ((version & 2) != 0 && json.Remove("Plain", out JsonNode? plain)) json["Old"] = plain;
        if ((version & 4) != 0) json["Changed"]!["Edition"] = 1;
        if (version != 0) await app.ImportAsync(IdOf(key), json.ToJsonString());
    }
}
