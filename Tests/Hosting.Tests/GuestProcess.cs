using System.Globalization;
using System.Net;
using System.Net.Sockets;

namespace Quorleans.Hosting.Tests;

/// <summary>A process of the guest application, with requests to it.</summary>
internal sealed class GuestProcess : IAsyncDisposable
{
    private static readonly TimeSpan Look = TimeSpan.FromMilliseconds(50);
    private readonly HttpClient _http;
    private readonly ChildProcess _process;

    private GuestProcess(ChildProcess process, int port)
    {
        _process = process;
        _http = new HttpClient { BaseAddress = new Uri(string.Create(CultureInfo.InvariantCulture, $"http://127.0.0.1:{port}")), Timeout = Quorleans.Tests.Shared.Eventually.Timeout };
    }

    /// <summary>The process.</summary>
    public ChildProcess Process => _process;

    /// <summary>Starts the application and does not wait.</summary>
    /// <param name="folder">Its content root, where its data is.</param>
    /// <param name="firstPort">The first of three ports: pages, silo, gateway.</param>
    /// <param name="settings">Settings beside the ports, such as <c>Orleans:Quorleans:Node=n1</c>.</param>
    public static Task<GuestProcess> BeginAsync(string folder, int firstPort, params string[] settings) => BeginAsync(folder, firstPort, new Dictionary<string, string>(), settings);

    /// <summary>Starts the application with additions to its environment and does not wait.</summary>
    public static async Task<GuestProcess> BeginAsync(string folder, int firstPort, IReadOnlyDictionary<string, string> environment, params string[] settings)
    {
        string[] arguments =
        [
            // Development, where the container checks all registrations.
            "--environment", "Development", "--contentRoot", folder, "--urls", Text($"http://127.0.0.1:{firstPort}"), "--Logging:LogLevel:Default=Warning",
            Text($"--Orleans:Endpoints:SiloPort={firstPort + 1}"), Text($"--Orleans:Endpoints:GatewayPort={firstPort + 2}"), "--Orleans:Endpoints:AdvertisedIPAddress=127.0.0.1",
            .. settings.Select(static setting => "--" + setting),
        ];
        return new GuestProcess(await ChildProcess.StartAsync(Programs.GuestApplication, arguments, environment: environment), firstPort);
    }

    /// <summary>Starts the application and waits until it answers.</summary>
    public static async Task<GuestProcess> StartAsync(string folder, int firstPort, params string[] settings)
    {
        GuestProcess guest = await BeginAsync(folder, firstPort, settings);
        await guest.WaitReadyAsync();
        return guest;
    }

    /// <summary>Waits until it answers from the store. The first operation may take longer than the application's Clerk waits.</summary>
    public async Task WaitReadyAsync()
    {
        bool isUp = await Quorleans.Tests.Shared.Poll.UntilAsync(
            async () => _process.HasExited || (await AnswersAsync("/greetings/x") && await AnswersAsync("/counters/ready")),
            Look, Quorleans.Tests.Shared.Eventually.Timeout);
        Assert.True(isUp && !_process.HasExited, $"The application is not up.\n{_process}");

        async Task<bool> AnswersAsync(string path) => await TryGetAsync(path) is not null;
    }

    /// <summary>Waits until it sees a number of active silos.</summary>
    public Task HasSilosAsync(int count) =>
        Quorleans.Tests.Shared.Eventually.Holds($"{count} silos are active", async () => await TryGetAsync("/silos") == Text($"{count}"));

    /// <summary>Adds a mark to a list.</summary>
    /// <returns>Whether it was acknowledged; otherwise it may be there or not.</returns>
    public async Task<bool> TryMarkAsync(string list, string mark)
    {
        try
        {
            using HttpResponseMessage answer = await _http.PostAsync(new Uri($"/marks/{list}/{mark}", UriKind.Relative), null);
            return answer.StatusCode == HttpStatusCode.OK;
        }
        catch (Exception e) when (e is HttpRequestException or SocketException or OperationCanceledException)
        {
            return false;
        }
    }

    /// <summary>Adds a mark to a grain's state.</summary>
    /// <returns>Whether it was acknowledged; otherwise it may be there or not.</returns>
    public async Task<bool> TryCountAsync(string grain, string mark)
    {
        try
        {
            using HttpResponseMessage answer = await _http.PostAsync(new Uri($"/counters/{grain}/{mark}", UriKind.Relative), null);
            return answer.StatusCode == HttpStatusCode.OK;
        }
        catch (Exception e) when (e is HttpRequestException or SocketException or OperationCanceledException)
        {
            return false;
        }
    }

    /// <summary>Lets grains of this process block a thread each, and waits until they have done so.</summary>
    public Task BlockAsync(int grains, TimeSpan time) => PostAsync(Text($"/blocks/{grains}/{(int)time.TotalMilliseconds}"));

    /// <summary>Posts to a page, which must answer.</summary>
    public async Task PostAsync(string path)
    {
        using HttpResponseMessage answer = await _http.PostAsync(new Uri(path, UriKind.Relative), null);
        answer.EnsureSuccessStatusCode();
    }

    /// <summary>The marks of a list.</summary>
    public async Task<string[]> ReadMarksAsync(string list)
    {
        string text = await _http.GetStringAsync(new Uri($"/marks/{list}", UriKind.Relative));
        return text.Trim('"').Split(' ', StringSplitOptions.RemoveEmptyEntries);
    }

    /// <summary>A page, or null when there is no answer.</summary>
    public async Task<string?> TryGetAsync(string path)
    {
        try
        {
            return await _http.GetStringAsync(new Uri(path, UriKind.Relative));
        }
        catch (Exception e) when (e is HttpRequestException or SocketException or OperationCanceledException)
        {
            return null;
        }
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        _http.Dispose();
        await _process.DisposeAsync();
    }

    private static string Text(FormattableString text) => text.ToString(CultureInfo.InvariantCulture);
}
