using System.Net;
using System.Net.Http.Headers;
using System.Text;
using Quorleans.Archive;
using Quorleans.Tests.Shared.Processes;

namespace Quorleans.Benchmarks.Archiving;

/// <summary>Serves an archive for reading, as S3 on the loopback. Each request takes 50 ms, and some are throttled or break off.</summary>
internal sealed class SlowBucket : IDisposable
{
    private const string Root = "/bucket/";
    private readonly HttpListener _listener = new() { IgnoreWriteExceptions = true };
    private readonly string _endpoint = FormattableString.Invariant($"http://127.0.0.1:{Ports.FindRun(1)}");
    private readonly IArchiveStorage _storage;
    private long _requests;

    public SlowBucket(IArchiveStorage storage)
    {
        _storage = storage;
        _listener.Prefixes.Add(_endpoint + "/");
        _listener.Start();
        _ = AcceptAsync();
    }

    /// <summary>The variables that keep the SDK from looking for real credentials.</summary>
    public static Dictionary<string, string> Variables => new()
    {
        ["AWS_ACCESS_KEY_ID"] = "dummy", ["AWS_SECRET_ACCESS_KEY"] = "dummy", ["AWS_SESSION_TOKEN"] = "", ["AWS_REGION"] = "us-east-1",
        ["AWS_EC2_METADATA_DISABLED"] = "true",
    };

    public string Location => $"s3://bucket?endpoint={_endpoint}&region=us-east-1";

    /// <summary>Whether one request in twenty fails.</summary>
    public bool Fails { get; set; }

    public void Dispose() => _listener.Close();

    // Closing the listener ends it.
    private async Task AcceptAsync()
    {
        while (true) _ = ServeAsync(await _listener.GetContextAsync());
    }

    private async Task ServeAsync(HttpListenerContext call)
    {
        long turn = Fails ? Interlocked.Increment(ref _requests) % 40 : -1;
        await Task.Delay(50);
        (call.Response.StatusCode, byte[] body) = turn == 0 ? Refuse(503, "SlowDown") : await AnswerAsync(call.Request);
        (call.Response.ContentLength64, call.Response.KeepAlive) = (body.Length, false);
        await call.Response.OutputStream.WriteAsync(body.AsMemory(0, turn == 20 ? body.Length / 2 : body.Length));
        if (turn == 20) call.Response.Abort();
        else call.Response.Close();
    }

    private async Task<(int Status, byte[] Body)> AnswerAsync(HttpListenerRequest request)
    {
        if (request.QueryString["prefix"] is { } folder)
        {
            string items = string.Concat(
                from name in await _storage.ListAsync(folder, default) select $"<Contents><Key>{name}</Key></Contents>");
            return (200, Encoding.ASCII.GetBytes($"<ListBucketResult><IsTruncated>false</IsTruncated>{items}</ListBucketResult>"));
        }

        RangeItemHeaderValue range = RangeHeaderValue.Parse(request.Headers["Range"]!).Ranges.Single();
        return ObjectName.Parse(request.Url!.AbsolutePath[Root.Length..]) is { } known
            && await _storage.ReadAsync(known.Text, range.From!.Value, (int)(range.To! - range.From + 1), default) is { } bytes
            ? (206, bytes)
            : Refuse(404, "NoSuchKey");
    }

    private static (int, byte[]) Refuse(int status, string code) =>
        (status, Encoding.ASCII.GetBytes($"<Error><Code>{code}</Code><Message>{code}</Message></Error>"));
}
