using System.Reflection;
using System.Text;
using Xunit;

namespace Quorleans.Clerk.Tests.Watching;

/// <summary>The observer of an election, over a watch with given events.</summary>
public sealed class WatchLeaderTests
{
    [Fact]
    public async Task NewLeader_IsReturned_WhenItsVersionRepeatsAfterARestore()
    {
        WatchEvent ready = new(WatchEventKind.Ready, default, default, 0), restart = ready with { Kind = WatchEventKind.Restart };
        IClerk clerk = DispatchProxy.Create<IClerk, ScriptedClerk>();
        ((ScriptedClerk)clerk).Events = [Candidate("ann"), ready, restart, Candidate("ann"), ready, restart, Candidate("bob"), ready];
        List<string?> leaders = [];
        LeaderElection election = new(clerk, "e", TimeSpan.FromMinutes(1));
        await foreach (string? leader in election.WatchLeaderAsync(TestContext.Current.CancellationToken)) leaders.Add(leader);
        Assert.Equal(["ann", "bob"], leaders);
    }

    // A candidate's key ends with the number of its lease, in 16 digits.
    private static WatchEvent Candidate(string name) => new(
        WatchEventKind.State, Encoding.UTF8.GetBytes("{e}/lock/" + new string(name[0], 16)), Encoding.UTF8.GetBytes(name), Version: 1);

#pragma warning disable CA1852 // DispatchProxy derives from it.
    private class ScriptedClerk : DispatchProxy, IWatch
#pragma warning restore CA1852
    {
        public WatchEvent[] Events { get; set; } = [];

        public string? Continuation => null;

        public IAsyncEnumerator<WatchEvent> GetAsyncEnumerator(CancellationToken cancellationToken = default) =>
            Events.ToAsyncEnumerable().GetAsyncEnumerator(cancellationToken);

        protected override object Invoke(MethodInfo? targetMethod, object?[]? args) =>
            targetMethod?.Name == nameof(IClerk.Watch) ? this : throw new NotSupportedException();
    }
}
