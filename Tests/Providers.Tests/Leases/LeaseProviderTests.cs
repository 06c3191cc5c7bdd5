using Microsoft.Extensions.DependencyInjection;
using Orleans.LeaseProviders;
using Quorleans.Providers.Leases;
using Quorleans.Providers.Tests.Clusters;
using Quorleans.Tests.Shared;

namespace Quorleans.Providers.Tests.Leases;

/// <summary>The contract of Orleans' ILeaseProvider.</summary>
[Collection(nameof(SharedNode))]
public sealed class LeaseProviderTests(OneNode cluster)
{
    private const string Category = "QueueBalancer";
    private static readonly TimeSpan Long = TimeSpan.FromMinutes(1), Short = TimeSpan.FromMilliseconds(300);
    private readonly QuorleansLeaseProvider _leases = new(cluster.Clerk, "shop", TimeProvider.System);

    [Fact]
    public async Task Lease_IsAcquiredRenewedReleasedAndAcquiredAgain()
    {
        AcquireLeaseResult[] acquired = await _leases.Acquire(Category, [new("a", Long), new("b", Long)]);
        Assert.Equal([("a", ResponseCode.OK), ("b", ResponseCode.OK)], acquired.Select(Outcome));
        AcquireLeaseResult[] renewed = await _leases.Renew(Category, [.. acquired.Select(static result => result.AcquiredLease!)]);
        Assert.Equal([("a", ResponseCode.OK), ("b", ResponseCode.OK)], renewed.Select(Outcome));
        Assert.Equal(acquired.Select(static result => result.AcquiredLease!.Token), renewed.Select(static result => result.AcquiredLease!.Token));
        await _leases.Release(Category, [.. renewed.Select(static result => result.AcquiredLease!)]);
        AcquireLeaseResult again = Assert.Single(await _leases.Acquire(Category, [new("a", Long)]));
        Assert.Equal(ResponseCode.OK, again.StatusCode);
        Assert.NotEqual(acquired[0].AcquiredLease!.Token, again.AcquiredLease!.Token);
    }

    [Fact]
    public async Task Lease_HasOneOwner()
    {
        AcquireLeaseResult[] both = await _leases.Acquire(Category, [new("one", Long), new("one", Long)]);
        Assert.Equal([ResponseCode.OK, ResponseCode.LeaseNotAvailable], both.Select(static result => result.StatusCode).Order());
        AcquiredLease held = both.Single(static result => result.StatusCode == ResponseCode.OK).AcquiredLease!, stranger = new("one", Long, "stranger", DateTime.UtcNow);
        Assert.Equal(("one", ResponseCode.InvalidToken), Outcome(Assert.Single(await _leases.Renew(Category, [stranger]))));
        await _leases.Release(Category, [stranger]);
        Assert.Equal(("one", ResponseCode.OK), Outcome(Assert.Single(await _leases.Renew(Category, [held]))));
        Assert.Equal(ResponseCode.OK, Assert.Single(await _leases.Acquire("another category", [new("one", Long)])).StatusCode);
    }

    [Fact]
    public async Task Lease_ThatIsNotRenewed_IsFreeForOthers()
    {
        AcquiredLease lost = Assert.Single(await _leases.Acquire(Category, [new("short", Short)])).AcquiredLease!;
        await Eventually.Holds("the lease is free", async () =>
            (await _leases.Acquire(Category, [new("short", Long)]))[0].StatusCode == ResponseCode.OK,
            Expected.NoResponse);
        Assert.Equal(ResponseCode.InvalidToken, Assert.Single(await _leases.Renew(Category, [lost])).StatusCode);
    }

    [Theory]
    [InlineData(Loss.Request)]
    [InlineData(Loss.Answer)]
    public async Task Lease_SurvivesLostMessages(Loss loss)
    {
        LossyClerk clerk = new(cluster.Clerk);
        QuorleansLeaseProvider leases = new(clerk, "lossy", TimeProvider.System);
        string resource = $"{loss}";
        clerk.Lose(loss);
        AcquireLeaseResult acquired = Assert.Single(await leases.Acquire(Category, [new(resource, Long)]));
        Assert.Equal((resource, ResponseCode.OK), Outcome(acquired));
        clerk.Lose(loss, loss);
        AcquireLeaseResult renewed = Assert.Single(await leases.Renew(Category, [acquired.AcquiredLease!]));
        Assert.Equal((resource, ResponseCode.OK), Outcome(renewed));
        Assert.Equal(ResponseCode.LeaseNotAvailable, Assert.Single(await leases.Acquire(Category, [new(resource, Long)])).StatusCode);
    }

    [Fact]
    public async Task Renewal_OfALeaseThatHasEnded_IsNotRepeated()
    {
        LossyClerk clerk = new(cluster.Clerk);
        clerk.Lose(Loss.Request);
        AcquiredLease ended = new("ended", Long, "token", DateTime.UtcNow - Long);
        Assert.Equal(ResponseCode.TransientFailure, Assert.Single(await new QuorleansLeaseProvider(clerk, "lossy", TimeProvider.System).Renew(Category, [ended])).StatusCode);
        Assert.Equal(1, clerk.Writes);
    }

    [Fact]
    public void Silo_HasTheProvider() => Assert.IsType<QuorleansLeaseProvider>(cluster.Services.GetRequiredService<ILeaseProvider>());

    private static (string, ResponseCode) Outcome(AcquireLeaseResult result) => (result.AcquiredLease!.ResourceKey, result.StatusCode);
}
