using Quorleans.Clerk;
using Quorleans.Providers.Tests.Clusters;

namespace Quorleans.Providers.Tests.Recipes;

/// <summary>The plainest use of each recipe, with its result.</summary>
[Collection(nameof(SharedNode))]
public sealed class RecipeExamples(OneNode cluster)
{
    private readonly IClerk clerk = cluster.Services.GetService(typeof(IClerk)) as IClerk ?? throw new InvalidOperationException("There is no Clerk.");

    [Fact]
    public async Task Lock()
    {
        DistributedLock reports = new(clerk, "reports", TimeSpan.FromSeconds(10));
        await using (HeldLock held = await reports.AcquireAsync())
        {
            await WriteReportAsync(held.Token, held.Lost);
            await clerk.TransactAsync(Txn.If(held.IsHeld).Then(Do.Put("{reports}latest", "7")));
        }

        Assert.Equal("7", await clerk.GetStringAsync("{reports}latest"));
    }

    [Fact]
    public async Task Election()
    {
        using CancellationTokenSource stopping = new();
        CancellationToken stoppingToken = stopping.Token;
        LeaderElection scheduler = new(clerk, "scheduler", TimeSpan.FromSeconds(10));
        await scheduler.RunAsync(Environment.MachineName, (term, lost) => ScheduleAsync(term.Token, lost), stoppingToken);
        Assert.NotNull(await clerk.GetStringAsync("scheduled"));
    }

    [Fact]
    public async Task Counter()
    {
        DistributedCounter views = new(clerk, "views");
        await views.AddAsync();
        long count = await views.ReadAsync();
        Assert.Equal(1, count);
    }

    [Fact]
    public async Task Queue()
    {
        await using DistributedQueue mails = new(clerk, "mails", TimeSpan.FromSeconds(30));
        await mails.AddAsync("ann@example.com");

        await using QueueItem mail = await mails.TakeAsync();
        await SendAsync(mail.Text, mail.Lost);
        await mail.CompleteAsync();
        Assert.Null(await mails.TryTakeAsync());
    }

    [Fact]
    public async Task RateLimiter()
    {
        DistributedRateLimiter logins = new(clerk, "logins/ann", permits: 5, TimeSpan.FromMinutes(1));
        bool isAllowed = await logins.TryAcquireAsync();
        Assert.True(isAllowed);
    }

    private static Task WriteReportAsync(long token, CancellationToken lost) => token > 0 && !lost.IsCancellationRequested ? Task.CompletedTask : throw new InvalidOperationException("The lock is not held.");

    private async Task ScheduleAsync(long token, CancellationToken lost)
    {
        Assert.True(token > 0);
        await clerk.PutAsync("scheduled", "yes", lost);
    }

    private static Task SendAsync(string address, CancellationToken lost) => WriteReportAsync(address.Length, lost);
}
