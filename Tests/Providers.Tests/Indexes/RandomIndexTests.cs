using System.Collections.Concurrent;
using System.Globalization;
using Orleans.Storage;
using Quorleans.Clerk;
using Quorleans.Providers.Indexes;
using Quorleans.Providers.Tests.Clusters;
using Quorleans.Tests.Shared;
using static Quorleans.Providers.Tests.Indexes.Application;

namespace Quorleans.Providers.Tests.Indexes;

/// <summary>
/// Concurrent writers with lost and late requests and lost responses, during builds and expiry. Each index must equal a scan afterwards.
/// </summary>
[Collection(nameof(IndexedNode))]
[Slow]
public sealed class RandomIndexTests(OneNode node)
{
    private static readonly string[] Keys = [.. Enumerable.Range(0, 12).Select(static i => $"u{i:D2}")];
    private static readonly GrainIndex[] All = [ByMail, ByAge, ByTag];

    public static TheoryData<int> Seeds => [.. Enumerable.Range(1, Depth.Of(24))];

    [Theory]
    [MemberData(nameof(Seeds))]
    public async Task Indexes_AfterRandomWritesAndFaults_EqualAScan(int seed)
    {
        // With even seeds, all writers declare the indexes, which are ready first. No duplicate may then arise.
        bool isStrict = seed % 2 == 0;
        Application application = new(node);
        Silo checker = application.Start(Options(seed), All);
        if (isStrict) await checker.WorkAsync();
        GrainIndex[][] declared = isStrict ? [All, All, All, All] : [All, All, [ByAge], []];
        Silo[] silos =
            [.. declared.Select((indexes, i) => new Silo(application, Faulty(new Random((seed * 10) + i)), Options(seed), indexes))];
        int written = 0;
        for (int phase = 0; phase < 3; phase++)
        {
            Task<int[]> writers = Task.WhenAll(silos.SelectMany((silo, i) =>
                Enumerable.Range(0, 2).Select(j => WriteAsync(silo, new Random((seed * 1000) + (phase * 100) + (i * 10) + j)))));
            while (!writers.IsCompleted)
            {
                application.Time.Advance(TimeSpan.FromSeconds(31));
                await Task.WhenAll(silos[..2].Select(static silo => TryAsync(silo.WorkAsync)));
            }

            written += (await writers).Sum();

            // Queries must be right with pending states, and after they are indexed.
            await Eventually.Holds("the indexes are built", async () =>
            {
                if (All.Any(index => checker.Listed(index) is not { IsBuilt: true })) await checker.WorkAsync();
                return All.All(index => checker.Listed(index) is { IsBuilt: true });
            }, Expected.NoResponse);
            await CompareAsync(checker, isStrict);
            await Eventually.Holds("no state is pending", async () =>
            {
                await checker.WorkAsync();
                return !(await application.KeysAsync("$index/")).Any(static key => key.Contains("/pending/"));
            }, Expected.NoResponse);
            await CompareAsync(checker, isStrict);
            await CompareClaimsAsync(checker);
        }

        Assert.True(written > 50, $"Only {written} writes succeeded.");
    }

    private static QuorleansGrainStorageOptions Options(int seed) =>
        new() { DeleteStateOnClear = seed % 4 < 2, ExpireAfter = seed % 3 == 0 ? TimeSpan.FromMinutes(2) : null };

    private static async Task<bool> TryAsync(Func<Task> action)
    {
        try
        {
            await action();
            return true;
        }
        catch (Exception e) when (e is ClerkException or QuorleansStorageException or UniqueIndexException)
        {
            return false;
        }
    }

    private static async Task<int> WriteAsync(Silo silo, Random random)
    {
        Dictionary<string, GrainState<User>> active = [];
        int written = 0;
        for (int i = 0; i < 25; i++)
        {
            string key = Keys[random.Next(Keys.Length)];
            try
            {
                if (await TryAsync(ChangeAsync)) written++;
            }
            catch (InconsistentStateException)
            {
                active.Remove(key);
            }

            async Task ChangeAsync()
            {
                if (!active.TryGetValue(key, out GrainState<User>? state)) active[key] = state = await silo.ReadAsync(key);
                state.State = new User
                {
                    Mail = random.Next(5) == 0 ? null : $"m{random.Next(16)}",
                    Age = random.Next(-2, 3),
                    Tags = [.. Enumerable.Range(0, random.Next(4)).Select(_ => $"t{random.Next(5)}")],
                    Notes = random.Next(8) == 0 ? new('n', 2 * Silo.ValueBytes) : null,
                };
                await (random.Next(6) == 0 ? silo.ClearAsync(key, state) : silo.WriteAsync(key, state));
            }
        }

        return written;
    }

    private static async Task<(string Key, User User)[]> ScanAsync(Silo silo) =>
        [.. (await Task.WhenAll(Keys.Select(async key => (Key: key, Read: await silo.ReadAsync(key)))))
            .Where(static state => state.Read.RecordExists).Select(static state => (state.Key, state.Read.State!))];

    private static async Task CompareAsync(Silo silo, bool isStrict)
    {
        (string Key, User User)[] states = await ScanAsync(silo);
        await CompareAsync(ByAge, static user => [user.Age], Comparer<int>.Default);
        await CompareAsync(ByTag, static user => user.Tags.Distinct(), StringComparer.Ordinal);
        await CompareAsync(ByMail, static user => user.Mail is null ? [] : [user.Mail], StringComparer.Ordinal);
        if (isStrict) Assert.Distinct(states.Select(static state => state.User.Mail).OfType<string>());

        async Task CompareAsync<T>(GrainIndex<User, T> index, Func<User, IEnumerable<T>> values, IComparer<T> order)
        {
            (string Key, T Value)[] expected = [.. states.SelectMany(state => values(state.User).Select(value => (state.Key, Value: value)))
                .OrderBy(static entry => entry.Value, order)];
            Assert.Equal(
                string.Join(' ', expected.Select(static entry => entry.Key)), await silo.FindAsync(index, new GrainIndexRange<T>(), 5));
            foreach (IGrouping<T, string> group in expected.GroupBy(static entry => entry.Value, static entry => entry.Key))
                Assert.Equal(string.Join(' ', group), await silo.FindAsync(index, group.Key));
        }
    }

    private static async Task CompareClaimsAsync(Silo silo)
    {
        string id = silo.Listed(ByMail).Id;
        KeyValuePair<string, int>[] counts =
            [.. (await ScanAsync(silo)).Select(static state => state.User.Mail).OfType<string>().CountBy(static mail => mail)];
        Assert.Equal(
            counts.ToDictionary(mail => IndexKeys.Claim(id, mail.Key), static mail => mail.Value.ToString(CultureInfo.InvariantCulture)),
            await silo.Indexes.ScanAsync(IndexKeys.Of(id) + "claim/", 100, default)
                .ToDictionaryAsync(static claim => IndexKeys.Text(claim.Key), static claim => IndexKeys.Text(claim.Value)));
        Assert.Equal(counts.Count(static mail => mail.Value > 1), (await silo.States.GetIndexStatusAsync(ByMail)).Duplicates.Count);
    }

    private ObservedClerk Faulty(Random random)
    {
        ConcurrentQueue<Func<Task>> late = [];
        return new(node.Clerk)
        {
            Delaying = late.Enqueue,
            Calling = async (method, _) =>
            {
                int dice;
                lock (random) dice = random.Next(method is "get" or "scan" ? 60 : 12);

                // Nobody waits for a late request, and its token may be cancelled.
                if (dice is 2 or 3 && late.TryDequeue(out Func<Task>? request)) await Record.ExceptionAsync(request);
                return dice switch { 0 => Loss.Request, 1 => Loss.Answer, _ => Loss.None };
            },
        };
    }
}
