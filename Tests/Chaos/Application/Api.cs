using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using System.Text.Json;
using Quorleans.Tests.Shared;

namespace Quorleans.Chaos;

/// <summary>Sends each request to a random process of the application, as a load balancer without health checks does.</summary>
/// <param name="hosts">The addresses of the processes.</param>
/// <param name="recovery">How long the application may need after the last fault.</param>
/// <param name="log">Counts failed requests by their cause.</param>
internal sealed class Api(IReadOnlyList<Uri> hosts, TimeSpan recovery, Log log) : IDisposable
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(10), CheckTimeout = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan Look = TimeSpan.FromSeconds(2);
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false });
    private string _lastFailure = "none";

    /// <summary>The processes that get requests. More may be added at the end.</summary>
    public IReadOnlyList<Uri> Hosts { get; set; } = hosts;

    /// <summary>Receives the failed requests.</summary>
    public Partitions Partitions { get; } = new();

    /// <summary>The times of the requests, by their paths.</summary>
    public ConcurrentDictionary<string, Request> Requests { get; } = new();

    private static long NowMs => TimeProvider.System.GetUtcNow().ToUnixTimeMilliseconds();

    /// <summary>Sends a request once.</summary>
    /// <returns>Whether it was acknowledged. Otherwise it may have taken effect, or may still do so.</returns>
    public async Task<bool> TryAsync(string path) => await SendAsync(path, null, Timeout) is not null;

    /// <summary>Sends a request once.</summary>
    /// <returns>The response; null if the outcome is unknown.</returns>
    public async Task<T?> TryAsync<T>(string path, object? body = null) => Parse<T>(await SendAsync(path, body, Timeout));

    /// <summary>Sends a request of a peak once. These are too many for <see cref="Requests"/>.</summary>
    /// <returns>Whether load shedding has refused it; otherwise the response, which is null if the outcome is unknown.</returns>
    public async Task<(bool IsShed, T? Response)> OfferAsync<T>(string path, object body)
    {
        Uri uri = new(Hosts[Random.Shared.Next(Hosts.Count)], path);
        (HttpStatusCode? status, string text, bool hasRetryAfter) = await ExchangeAsync(uri, body, Timeout);
        if (status == HttpStatusCode.OK) return (false, Parse<T>(text));
        if (status is null or HttpStatusCode.ServiceUnavailable) return (hasRetryAfter, default);
        throw new InvalidOperationException($"{path}: {status} {text}");
    }

    /// <summary>Repeats a request until it gets a response.</summary>
    /// <exception cref="TimeoutException">The application has not recovered.</exception>
    public async Task<T> AskAsync<T>(string path, object? body = null)
    {
        string? text = null;
        return await WaitAsync(async () => (text = await SendAsync(path, body, CheckTimeout)) is not null)
            ? Parse<T>(text)!
            : throw new TimeoutException($"{path} fails for {recovery.TotalMinutes} minutes. The last failure: {_lastFailure}");
    }

    /// <summary>Waits for a condition as long as the application may need to recover.</summary>
    public Task<bool> WaitAsync(Func<Task<bool>> condition) => Poll.UntilAsync(condition, Look, recovery);

    /// <summary>Whether all processes are ready and each of them may stop, so that every group has three current copies.</summary>
    public async Task<bool> IsWholeAsync()
    {
        foreach (string path in (string[])["/readyz", "/may-stop"])
        {
            foreach (Uri host in Hosts)
                if ((await ExchangeAsync(new Uri(host, path), null, Timeout)).Status != HttpStatusCode.OK) return false;
        }

        return true;
    }

    /// <inheritdoc/>
    public void Dispose() => _http.Dispose();

    private static T? Parse<T>(string? text) => text is null ? default : JsonSerializer.Deserialize<T>(text, JsonSerializerOptions.Web);

    private async Task<string?> SendAsync(string path, object? body, TimeSpan timeout)
    {
        int host = Random.Shared.Next(Hosts.Count);
        Request sent = Requests.GetOrAdd(path, new Request(NowMs, null));
        (HttpStatusCode? status, string text, _) = await ExchangeAsync(new Uri(Hosts[host], path), body, timeout);
        if (status == HttpStatusCode.OK) Requests[path] = sent with { AcknowledgedMs = NowMs };
        if (status == HttpStatusCode.OK) return text;
        if (status is not (null or HttpStatusCode.ServiceUnavailable)) throw new InvalidOperationException($"{path}: {status} {text}");
        _lastFailure = text;
        Partitions.AddError(host);
        string cause = text.Split(':')[0];
        if (log.Count($"request failed ({cause})") == 1) log.Say($"the first request with this failure: {path}: {text.Split('\n')[0]}");
        return null;
    }

    private async Task<(HttpStatusCode? Status, string Text, bool HasRetryAfter)> ExchangeAsync(Uri uri, object? body, TimeSpan timeout)
    {
        using CancellationTokenSource limit = new(timeout);
        try
        {
            // Every request has a body, because HttpClient repeats one without a body if the connection ends.
            using HttpResponseMessage response = await _http.PostAsJsonAsync(uri, body, limit.Token);
            return (response.StatusCode, await response.Content.ReadAsStringAsync(limit.Token), response.Headers.RetryAfter is not null);
        }
        catch (Exception e) when (e is HttpRequestException or SocketException || limit.IsCancellationRequested)
        {
            return (null, $"no response: {e.Message}", false);
        }
    }

    /// <summary>The calendar times at which a request was first sent, and last acknowledged.</summary>
    internal sealed record Request(long SentMs, long? AcknowledgedMs);
}
