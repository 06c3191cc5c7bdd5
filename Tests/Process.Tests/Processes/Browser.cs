using System.Globalization;
using System.Net.Http.Json;
using System.Net.WebSockets;
using System.Text.Json;
using System.Text.Json.Nodes;
using Quorleans.Tests.Shared;

namespace Quorleans.Processes.Tests.Processes;

/// <summary>A page in Debian's Chromium without a window, driven by its DevTools protocol.</summary>
internal sealed class Browser : IAsyncDisposable
{
    private static readonly string[] Programs = ["chromium", "chromium-browser", "google-chrome"];
    private static readonly TimeSpan Timeout = Eventually.Timeout;
    private readonly ChildProcess _process;
    private readonly ClientWebSocket _socket = new();
    private int _next;

    private Browser(ChildProcess process) => _process = process;

    /// <summary>Opens a page. Skips the test on a machine without Chromium.</summary>
    public static async Task<Browser> OpenAsync(Uri page, string folder)
    {
        string[] folders = Environment.GetEnvironmentVariable("PATH")?.Split(Path.PathSeparator) ?? [];
        string? program = Programs.SelectMany(name => folders.Select(one => Path.Combine(one, name))).FirstOrDefault(File.Exists);
        if (program is null) Assert.Skip("Chromium is not installed: apt-get install chromium");
        // The browser may open only this test's page, so no other host resolves for its own services. As root, Chromium does not start with its sandbox.
        string[] alone = [.. Environment.IsPrivilegedProcess ? (string[])["--no-sandbox"] : [], "--disable-background-networking", "--disable-component-update", "--disable-sync", "--host-resolver-rules=MAP * ~NOTFOUND , EXCLUDE 127.0.0.1"];
        Browser browser = new(await ChildProcess.StartAsync(program, [.. alone, "--headless", "--disable-gpu", "--disable-dev-shm-usage", "--no-first-run", "--no-proxy-server", "--remote-debugging-port=0", $"--user-data-dir={folder}", "about:blank"]));
        const string mark = "DevTools listening on ws://";
        string? address = null;
        await Eventually.Holds("Chromium listens", () => (address = browser._process.Error.Split('\n').FirstOrDefault(static line => line.StartsWith(mark, StringComparison.Ordinal))) is not null);
        string host = address![mark.Length..].Split('/')[0];
        using HttpClient http = new(new SocketsHttpHandler { UseProxy = false });
        using HttpResponseMessage opened = await http.PutAsync(new Uri($"http://{host}/json/new?about:blank"), null);
        JsonNode target = (await opened.Content.ReadFromJsonAsync<JsonNode>())!;
        browser._socket.Options.Proxy = null;
        await browser._socket.ConnectAsync(new Uri(target["webSocketDebuggerUrl"]!.GetValue<string>()), CancellationToken.None);
        await browser.SendAsync("Page.navigate", new JsonObject { ["url"] = page.ToString() });
        await browser.EvaluateAsync("new Promise(done => document.readyState === 'complete' && location.protocol !== 'about:' ? done(1) : addEventListener('load', () => done(1)))");
        return browser;
    }

    /// <summary>Evaluates an expression in the page, and waits for its promise.</summary>
    public async Task<string> EvaluateAsync(string expression)
    {
        JsonNode answer = await SendAsync("Runtime.evaluate", new JsonObject { ["expression"] = expression, ["awaitPromise"] = true, ["returnByValue"] = true });
        if (answer["exceptionDetails"] is { } failure) throw new InvalidOperationException(failure.ToJsonString());
        return answer["result"]!["value"]?.ToString() ?? "";
    }

    /// <summary>Takes a picture of the whole page.</summary>
    public async Task SavePictureAsync(string path, int width, bool isDark)
    {
        await SendAsync("Emulation.setEmulatedMedia", new JsonObject { ["features"] = new JsonArray(new JsonObject { ["name"] = "prefers-color-scheme", ["value"] = isDark ? "dark" : "light" }) });
        await SendAsync("Emulation.setDeviceMetricsOverride", new JsonObject { ["width"] = width, ["height"] = 900, ["deviceScaleFactor"] = 1, ["mobile"] = width < 600 });
        JsonNode answer = await SendAsync("Page.captureScreenshot", new JsonObject { ["captureBeyondViewport"] = true });
        await File.WriteAllBytesAsync(path, Convert.FromBase64String(answer["data"]!.GetValue<string>()));
    }

    public async ValueTask DisposeAsync()
    {
        _socket.Dispose();
        await _process.DisposeAsync();
    }

    private async Task<JsonNode> SendAsync(string method, JsonObject parameters)
    {
        using CancellationTokenSource limit = new(Timeout);
        int id = ++_next;
        await _socket.SendAsync(JsonSerializer.SerializeToUtf8Bytes(new JsonObject { ["id"] = id, ["method"] = method, ["params"] = parameters }), WebSocketMessageType.Text, endOfMessage: true, limit.Token);
        while (true)
        {
            using MemoryStream message = new();
            byte[] buffer = new byte[64 * 1024];
            WebSocketReceiveResult part;
            do
            {
                part = await _socket.ReceiveAsync(buffer, limit.Token);
                message.Write(buffer, 0, part.Count);
            }
            while (!part.EndOfMessage);
            JsonNode answer = JsonNode.Parse(message.ToArray())!;
            if (answer["id"]?.GetValue<int>() != id) continue;
            return answer["result"] ?? throw new InvalidOperationException(string.Create(CultureInfo.InvariantCulture, $"{method}: {answer.ToJsonString()}"));
        }
    }
}
