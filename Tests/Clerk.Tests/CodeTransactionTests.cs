using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace Quorleans.Clerk.Tests;

/// <summary>Transactions that are written as code, over replicas in memory.</summary>
public sealed class CodeTransactionTests : IAsyncDisposable
{
    private readonly OrleansClerk _clerk = new(new FakeReplicas(), null, new FakeTimeProvider());

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    public ValueTask DisposeAsync() => _clerk.DisposeAsync();

    [Fact]
    public async Task CodeThatOnlyReads_EndsWithASnapshot_WhenItsKeysChangeDuringEachRun()
    {
        int runs = 0;
        (long ann, long bob) = await _clerk.TransactAsync(
            async txn =>
            {
                Assert.True(++runs < 5, "The transaction starves.");
                long first = await txn.GetNumberAsync("ann");
                await _clerk.TransactAsync(Txn.Of(Do.Increment("ann", -1), Do.Increment("bob", 1)), Stop);
                return (first, await txn.GetNumberAsync("bob"));
            },
            Stop);
        Assert.Equal((-1L, 1L), (ann, bob));
    }

    [Fact]
    public async Task CodeThatOnlyReads_RunsAgain_WhenALargeValueHasChanged()
    {
        await _clerk.PutAsync("document", new string('x', 300_000), Stop);
        int runs = 0;
        int length = await _clerk.TransactAsync(
            async txn =>
            {
                string? document = await txn.GetStringAsync("document");
                if (++runs == 1) await _clerk.AppendAsync("document", "y", Stop);
                await txn.GetStringAsync("owner");
                return document!.Length;
            },
            Stop);
        Assert.Equal((2, 300_001), (runs, length));
    }
}
