using System.Diagnostics;
using System.Globalization;
using Quorleans.Providers.Tests.Clusters;

namespace Quorleans.Providers.Tests.Lists;

/// <summary>The node of the tests of lists. They run one after another, because a store has one catalog.</summary>
[CollectionDefinition(nameof(ListsNode))]
public sealed class ListsNode : ICollectionFixture<OneNode>;

/// <summary>The parts that the generated tests of lists share.</summary>
internal static class ListRounds
{
    /// <summary>Returns the seed of QUORLEANS_LISTS_SEED or 0, and then random ones for QUORLEANS_LISTS_MINUTES.</summary>
    public static IEnumerable<int> Seeds()
    {
        Stopwatch time = Stopwatch.StartNew();
        int seed = Setting("SEED");
        do
        {
            TestContext.Current.TestOutputHelper?.WriteLine($"QUORLEANS_LISTS_SEED={seed}");
            yield return seed;
            seed = Random.Shared.Next();
        }
        while (time.Elapsed.TotalMinutes < Setting("MINUTES"));
    }

    /// <summary>Reads all pages of a query, and checks the size and the flag of each.</summary>
    public static async Task<List<StoredState<T>>> WalkAsync<T>(this GrainStates states, GrainQuery<T> query, GrainPageOptions<T> first)
    {
        List<StoredState<T>> found = [];
        string? token = first.Continuation;
        do
        {
            GrainPage<StoredState<T>> page = await states.QueryAsync(query, new()
            {
                Limit = first.Limit, Skip = first.Skip, Where = first.Where, MaxRejected = first.MaxRejected, Continuation = token,
            });
            Assert.InRange(page.Items.Count, 0, first.Limit);
            Assert.Equal(page.Items.Count < first.Limit && page.Continuation is not null, page.IsPartial);
            if (token is not null) Assert.NotEqual(token, page.Continuation);
            found.AddRange(page.Items);
            token = page.Continuation;
        }
        while (token is not null);
        return found;
    }

    public static T Pick<T>(this Random random, T[] choices) => choices[random.Next(choices.Length)];

    private static int Setting(string name) =>
        int.Parse(Environment.GetEnvironmentVariable($"QUORLEANS_LISTS_{name}") ?? "0", CultureInfo.InvariantCulture);
}
