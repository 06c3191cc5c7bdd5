using System.Collections.Concurrent;
using System.Diagnostics;
using System.Text;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;

namespace Quorleans.Archive.Tests;

/// <summary>An S3 bucket on the loopback, with the differences that other clouds document.</summary>
internal sealed class BucketModel : IAsyncDisposable
{
    private readonly WebApplication _server;
    private readonly ConcurrentDictionary<string, long> _writtenAt = new();

    public BucketModel()
    {
        WebApplicationBuilder builder = WebApplication.CreateEmptyBuilder(new());
        builder.WebHost.UseKestrelCore().UseUrls("http://127.0.0.1:0");
        _server = builder.Build();
        _server.Run(async context =>
        {
            using MemoryStream sent = new();
            await context.Request.Body.CopyToAsync(sent, context.RequestAborted);
            (context.Response.StatusCode, byte[] body) = Answer(context.Request, sent.ToArray());
            context.Response.ContentLength = body.Length;
            await context.Response.Body.WriteAsync(body, context.RequestAborted);
        });
    }

    /// <summary>Whether writes ignore <c>If-None-Match</c>, as in Google Cloud Storage.</summary>
    public bool IgnoresCondition { get; set; }

    /// <summary>Whether a write within a second of the last attempt at its name gets the status 429, as in Cloudflare R2.</summary>
    public bool LimitsWrites { get; init; }

    /// <summary>Whether each write gets the status 403.</summary>
    public bool DeniesWrites { get; set; }

    public ConcurrentDictionary<string, byte[]> Objects { get; } = new();

    /// <summary>The header <c>Content-MD5</c> of the last write.</summary>
    public string? Checksum { get; private set; }

    public string Url => _server.Urls.Single();

    public string Location => $"s3://archive?endpoint={Url}";

    public Task StartAsync() => _server.StartAsync();

    public ValueTask DisposeAsync() => _server.DisposeAsync();

    private static (int, byte[]) Error(int status, string code) =>
        (status, Encoding.ASCII.GetBytes($"<Error><Code>{code}</Code><Message>{code}</Message></Error>"));

    private (int Status, byte[] Body) Answer(HttpRequest request, byte[] sent)
    {
        string name = request.Path.Value!["/archive".Length..].TrimStart('/');
        switch (request.Method)
        {
            case "PUT" when DeniesWrites:
                return Error(403, "AccessDenied");
            case "PUT":
                bool isEarly = _writtenAt.TryGetValue(name, out long last) && Stopwatch.GetElapsedTime(last).TotalSeconds < 1;
                (_writtenAt[name], Checksum) = (Stopwatch.GetTimestamp(), request.Headers.ContentMD5);
                if (LimitsWrites && isEarly) return Error(429, "TooManyRequests");
                if (IgnoresCondition || request.Headers.IfNoneMatch != "*") Objects.TryRemove(name, out _);
                return Objects.TryAdd(name, sent) ? (200, []) : Error(412, "PreconditionFailed");
            case "GET" when name.Length == 0:
                string found = string.Concat(Objects.Where(one => one.Key.StartsWith(request.Query["prefix"]!, StringComparison.Ordinal))
                    .Select(static one => $"<Contents><Key>{one.Key}</Key><Size>{one.Value.Length}</Size></Contents>"));
                return (200, Encoding.ASCII.GetBytes($"<ListBucketResult><IsTruncated>false</IsTruncated>{found}</ListBucketResult>"));
            case "GET":
                if (!Objects.TryGetValue(name, out byte[]? bytes)) return Error(404, "NoSuchKey");
                var range = request.GetTypedHeaders().Range!.Ranges.Single();
                return (206, bytes[(int)range.From!..Math.Min((int)range.To! + 1, bytes.Length)]);
            default:
                return Error(501, "NotImplemented");
        }
    }
}
