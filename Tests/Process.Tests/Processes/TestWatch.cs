using System.Text;
using Quorleans.Clerk;
using Quorleans.Tests.Shared;

namespace Quorleans.Processes.Tests.Processes;

/// <summary>A watch whose events a test takes one by one, as text.</summary>
internal sealed class TestWatch : IAsyncDisposable
{
    private readonly CancellationTokenSource _limit = new();
    private readonly IWatch _watch;
    private readonly IAsyncEnumerator<WatchEvent> _events;

    public TestWatch(IClerk clerk, WatchRequest request)
    {
        _watch = clerk.Watch(request);
        _events = _watch.GetAsyncEnumerator(_limit.Token);
    }

    public string? Continuation => _watch.Continuation;

    /// <summary>Asserts the next events, each as its kind and value.</summary>
    public async Task ExpectAsync(params string[] events)
    {
        foreach (string expected in events) Assert.Equal(expected, await NextAsync());
    }

    /// <summary>Asserts that the watch ends without another event.</summary>
    public async Task ExpectEndAsync(ClerkError error, string reason)
    {
        ClerkException end = await Assert.ThrowsAsync<ClerkException>(NextAsync);
        Assert.Equal(error, end.Error);
        Assert.Contains(reason, end.Message, StringComparison.Ordinal);
    }

    public async Task<string> NextAsync()
    {
        _limit.CancelAfter(Eventually.Timeout);
        Assert.True(await _events.MoveNextAsync());
        _limit.CancelAfter(Timeout.InfiniteTimeSpan);
        return $"{_events.Current.Kind} {Encoding.UTF8.GetString(_events.Current.Value.Span)}".Trim();
    }

    public async ValueTask DisposeAsync()
    {
        await _events.DisposeAsync();
        _limit.Dispose();
    }
}
