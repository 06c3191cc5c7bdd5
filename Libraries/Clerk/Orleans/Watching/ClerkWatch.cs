namespace Quorleans.Clerk;

/// <summary>A watch of a Clerk, as its consumer sees it.</summary>
/// <param name="driver">Reads the changes.</param>
/// <param name="request">The keys, and where to begin.</param>
/// <param name="showsSystemKeys">Whether the product's own keys are shown without being asked for.</param>
internal sealed class ClerkWatch(Func<WatchDriver> driver, WatchRequest request, bool showsSystemKeys) : IWatch
{
    private readonly Lock _lock = new();
    private TaskCompletionSource? _news;
    private WatchDriver? _driver;
    private WatchMember? _member;
    private WatchTrack? _track;
    private string? _end;
    private bool _hasNews;
    private int _isBegun;

    public WatchRequest Request => request;

    public bool ShowsSystemKeys => showsSystemKeys;

    /// <inheritdoc/>
    public string? Continuation
    {
        get
        {
            if (_track is not { } track) return request.Continuation;
            if (_end is not null) return _end;
            return (track.IsAtEnd ? _driver!.ContinuationOf(_member!) : null) ?? track.Continuation();
        }
    }

    /// <inheritdoc/>
    public async IAsyncEnumerator<WatchEvent> GetAsyncEnumerator(CancellationToken cancellationToken = default)
    {
        if (Interlocked.Exchange(ref _isBegun, 1) != 0) throw new InvalidOperationException("A watch can be enumerated once. Call Watch again, with its continuation.");
        _driver = driver();
        _member = _driver.Add(this);
        _track = new WatchTrack(_member);
        try
        {
            while (true)
            {
                while (_track.TryNext(out WatchEvent next)) yield return next;
                cancellationToken.ThrowIfCancellationRequested();
                if (_driver.TryTake(_member) is { } batch) _track.Begin(batch);
                else await NewsAsync(cancellationToken).ConfigureAwait(false);
            }
        }
        finally
        {
            _end = Continuation;
            _driver.Remove(_member);
        }
    }

    /// <summary>There are events again, or the watch has ended.</summary>
    public void Wake()
    {
        TaskCompletionSource? news;
        lock (_lock) (news, _news, _hasNews) = (_news, null, _news is null);
        news?.SetResult();
    }

    private Task NewsAsync(CancellationToken cancellationToken)
    {
        lock (_lock)
        {
            if (_hasNews)
            {
                _hasNews = false;
                return Task.CompletedTask;
            }

            _news ??= new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            return _news.Task.WaitAsync(cancellationToken);
        }
    }
}
