using Quorleans.Raft.Node;
using Xunit;

namespace Quorleans.Raft.Tests.Parts;

public sealed class PendingFetchTests
{
    [Fact]
    public void Fetch_KeepsItsKeys_FromItsLastPartUntilItIsReleased()
    {
        using TwoParts fetch = new();
        PendingFetch pending = new(fetch);
        Assert.Equal((false, true), (pending.Read(1), pending.Read(0)));
        Assert.True(pending.TryComplete(isDamage: false));
        Assert.Equal((true, false), (fetch.IsAccepted, fetch.IsDisposed));

        pending.Release();
        Assert.True(fetch.IsDisposed);
    }

    [Fact]
    public void FetchThatIsReleasedEarly_IsDisposedOnlyAfterItsReads_AndNeverAccepted()
    {
        using TwoParts fetch = new();
        PendingFetch pending = new(fetch);
        pending.Release();
        pending.Read(0);
        pending.Read(1);
        Assert.False(fetch.IsDisposed);

        Assert.False(pending.TryComplete(isDamage: false));
        Assert.Equal((false, true), (fetch.IsAccepted, fetch.IsDisposed));
    }

    [Fact]
    public void FailedRead_StopsTheReplica_UnlessItIsKnownDamage()
    {
        using TwoParts fetch = new() { Failure = new InvalidDataException() };
        (PendingFetch damaged, PendingFetch unknown) = (new(fetch), new(fetch));
        damaged.Read(0);
        unknown.Read(0);
        Assert.True(damaged.TryComplete(isDamage: true));
        Assert.Throws<InvalidDataException>(() => unknown.TryComplete(isDamage: false));
        Assert.False(fetch.IsAccepted);
    }

    private sealed class TwoParts : IFetch
    {
        public int Parts => 2;

        public int Keys => 2;

        internal Exception? Failure { get; init; }

        internal bool IsAccepted { get; private set; }

        internal bool IsDisposed { get; private set; }

        public void Read(int part)
        {
            if (Failure is not null) throw Failure;
        }

        public void Accept() => IsAccepted = true;

        public void Dispose() => IsDisposed = true;
    }
}
