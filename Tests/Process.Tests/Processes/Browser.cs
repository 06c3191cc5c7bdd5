using System.Globalization;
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
        await browser.GoAsync(page);
        return browser;
    }

    /// <summary>Opens another page.</summary>
    public Task GoAsync(Uri page) => LeaveAsync(() => SendAsync("Page.navigate", new JsonObject { ["url"] = page.AbsoluteUri }));

    /// <summary>Runs an action that leads to another page, and waits until that has loaded.</summary>
    public async Task LeaveAsync(Func<Task> action)
    {
        await EvaluateAsync("window.isLeft = true");
        await action();
        // An evaluation fails while the document is replaced.
        await Eventually.Holds("the next page has loaded",
            async () => await EvaluateAsync("!window.isLeft && document.readyState === 'complete'") == "true",
            Expected.Of<InvalidOperationException>);
    }

    /// <summary>Sends a header with all further requests.</summary>
    public async Task SetHeaderAsync(string name, string value)
    {
        await SendAsync("Network.enable", []);
        await SendAsync("Network.setExtraHTTPHeaders", new JsonObject { ["headers"] = new JsonObject { [name] = value } });
    }

    /// <summary>Presses Tab until an element has the focus, types a text there, and presses Enter.</summary>
    /// <param name="condition">An expression that holds for the element <c>e</c>.</param>
    /// <param name="text">The text.</param>
    public async Task EnterAsync(string condition, string text = "")
    {
        await SendAsync("Emulation.setFocusEmulationEnabled", new JsonObject { ["enabled"] = true });
        string isReached = $"(e => e !== document.body && ({condition}))(document.activeElement)";
        for (int presses = 0; await EvaluateAsync(isReached) != "true"; presses++)
        {
            Assert.True(presses < 200, $"The keyboard does not reach {condition}.");
            await PressAsync("Tab", 9, "");
        }

        if (text.Length > 0) await SendAsync("Input.insertText", new JsonObject { ["text"] = text });
        await PressAsync("Enter", 13, "\r");

        async Task PressAsync(string key, int code, string typed)
        {
            foreach (string type in (string[])["keyDown", "keyUp"])
            {
                await SendAsync(
                    "Input.dispatchKeyEvent",
                    new JsonObject { ["type"] = type, ["key"] = key, ["windowsVirtualKeyCode"] = code, ["text"] = typed });
            }
        }
    }

    /// <summary>Evaluates an expression in the page, and waits for its promise.</summary>
    public async Task<string> EvaluateAsync(string expression)
    {
        JsonNode answer = await SendAsync("Runtime.evaluate", new JsonObject { ["expression"] = expression, ["awaitPromise"] = true, ["returnByValue"] = true });
        if (answer["exceptionDetails"] is { } failure) throw new InvalidOperationException(failure.ToJsonString());
        return answer["result"]!["value"]?.ToString() ?? "";
    }

    /// <summary>Sets the window's width and colours.</summary>
    public async Task EmulateAsync(int width, bool isDark)
    {
        await SendAsync("Emulation.setEmulatedMedia", new JsonObject { ["features"] = new JsonArray(new JsonObject { ["name"] = "prefers-color-scheme", ["value"] = isDark ? "dark" : "light" }) });
        await SendAsync("Emulation.setDeviceMetricsOverride", new JsonObject { ["width"] = width, ["height"] = 900, ["deviceScaleFactor"] = 1, ["mobile"] = width < 600 });
        // Charts adapt to the new size and colours in the next frame.
        await EvaluateAsync("new Promise(done => requestAnimationFrame(() => requestAnimationFrame(done)))");
    }

    /// <summary>Takes a picture of the whole page, or down to the element with a selector.</summary>
    public async Task SavePictureAsync(string path, int width, bool isDark, string downTo = "body")
    {
        await EmulateAsync(width, isDark);
        string height = await EvaluateAsync($"Math.round(document.querySelector('{downTo}').getBoundingClientRect().bottom + scrollY + 9)");
        JsonObject clip = new() { ["x"] = 0, ["y"] = 0, ["width"] = width, ["height"] = JsonNode.Parse(height), ["scale"] = 1 };
        JsonNode answer = await SendAsync("Page.captureScreenshot", new JsonObject { ["captureBeyondViewport"] = true, ["clip"] = clip });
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
