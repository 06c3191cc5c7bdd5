using System.Collections.Concurrent;
using System.Net;
using Quorleans.Benchmarks.Carts;

namespace Quorleans.Benchmarks.Overload;

/// <summary>One request. Its times are seconds since the start of its <see cref="OpenLoop"/>.</summary>
/// <param name="Due">The time at which its user made it, however late the generator was.</param>
/// <param name="Ended">The time of its response or failure.</param>
/// <param name="Status">Null after a timeout or a broken connection.</param>
internal sealed record Outcome(double Due, double Ended, HttpStatusCode? Status)
{
    public bool Succeeded => Status == HttpStatusCode.OK;

    public double Seconds => Ended - Due;
}

/// <summary>Sends requests to some processes in turn, whether or not the earlier ones have ended.</summary>
/// <param name="urls">The endpoint in each process.</param>
internal sealed class OpenLoop(Uri[] urls) : IDisposable
{
    private static readonly TimeSpan PauseAfterFailure = TimeSpan.FromMilliseconds(100);
    private readonly Pace _pace = new();
    private readonly ConcurrentQueue<Outcome> _outcomes = [];

    // With HTTP/1.1, the waiting requests of a collapsed application would use up the generator's ports.
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false, EnableMultipleHttp2Connections = true })
    {
        DefaultRequestVersion = HttpVersion.Version20, DefaultVersionPolicy = HttpVersionPolicy.RequestVersionExact,
        Timeout = TimeSpan.FromSeconds(30),
    };

    private int _sent;

    public double Now => _pace.Now;

    public IEnumerable<Outcome> Outcomes => _outcomes;

    /// <summary>Sends requests at a rate, and returns without waiting for their responses.</summary>
    public Task OfferAsync(double perSecond, double seconds, CancellationToken cancellationToken) =>
        _pace.OfferAsync(perSecond, seconds, due => _ = SendAsync(due), cancellationToken);

    /// <summary>Lets callers send one request after the other. This closed loop finds the capacity.</summary>
    public Task SaturateAsync(int callers, double seconds, CancellationToken cancellationToken)
    {
        double end = Now + seconds;
        return Task.WhenAll(Enumerable.Range(0, callers).Select(async caller =>
        {
            while (Now < end)
                if (!await SendAsync(Now, caller)) await Task.Delay(PauseAfterFailure, cancellationToken);
        }));
    }

    public void Dispose() => _http.Dispose();

    private async Task<bool> SendAsync(double due, int? caller = null)
    {
        HttpStatusCode? status = null;
        try
        {
            using HttpResponseMessage response = await _http.PostAsync(urls[(caller ?? _sent++) % urls.Length], content: null);
            status = response.StatusCode;
        }
        catch (Exception e) when (e is HttpRequestException or OperationCanceledException or ObjectDisposedException)
        {
            // The outcome has no status.
        }

        _outcomes.Enqueue(new Outcome(due, Now, status));
        return status == HttpStatusCode.OK;
    }
}
