using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.Time.Testing;

namespace Quorleans.Hosting.Tests;

public sealed class RefusedClientsTests
{
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Connection_OfAnotherCluster_StaysOpen_UntilTheClientClosesItOrTakesTooLong(bool closes)
    {
        FakeTimeProvider time = new();
        await using DefaultConnectionContext connection = new();
        Task served = RefusedClients.ServeAsync(static _ => throw new InvalidOperationException("Unexpected cluster id"), connection, time);
        Assert.False(served.IsCompleted);
        if (closes) connection.Abort();
        else time.Advance(TimeSpan.FromSeconds(5));
        await Assert.ThrowsAsync<InvalidOperationException>(() => served);
    }
}
