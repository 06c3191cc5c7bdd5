using System.Security.Cryptography;
using Quorleans.HubApplication;

namespace Quorleans.Tests.Shared.Processes.Hubs;

/// <summary>Processes of Tests/HubApplication on loopback, with a secret, and optionally a Redis server.</summary>
internal sealed class HubProcesses : IAsyncDisposable
{
    private static readonly string Secret = Convert.ToHexString(RandomNumberGenerator.GetBytes(32));
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false }) { Timeout = Eventually.Timeout };
    private readonly string _folder;
    private readonly NodePlace[] _places;
    private readonly ClusterProcesses _processes;
    private ChildProcess? _redis;
    private string[] _redisSetting = [];

    /// <summary>Prepares the processes.</summary>
    /// <param name="folder">Holds their data.</param>
    /// <param name="count">The number of processes.</param>
    /// <param name="nodes">The number of the first ones that are silos with a node.</param>
    public HubProcesses(string folder, int count, int nodes)
    {
        (_folder, _places) = (folder, NodePlace.OnLoopback(count));
        string[] list =
            [.. _places.Take(nodes).Select(static (node, i) => $"--Orleans:Quorleans:Nodes:{i}=127.0.0.1:{node.FirstPort + 3}")];
        _processes = new(folder, _places) { Command = place => CommandOf(Array.IndexOf(_places, place), nodes, list) };
    }

    /// <summary>Further arguments of each process. One without a node that gets no <c>Connection</c> is an Orleans client.</summary>
    public Func<int, string[]> Settings { get; set; } = static _ => [];

    /// <summary>The ids of the running processes, with that of Redis.</summary>
    public IEnumerable<int> ProcessIds => _places.Where(place => _processes.Has(place.Name)).Select(place => _processes[place.Name])
        .Append(_redis).OfType<ChildProcess>().Select(static process => process.Id);

    public ChildProcess this[int process] => _processes[_places[process].Name];

    public string GatewayOf(int process) => $"127.0.0.1:{_places[process].FirstPort + 1}";

    public Uri Url(int process, string path) => new(_processes.Http(_places[process].Name), path);

    /// <summary>Starts Redis. Call it before the processes start.</summary>
    public async Task StartRedisAsync()
    {
        int port = Ports.FindRun(1);
        ChildProcess redis = _redis =
            await ChildProcess.StartAsync("redis-server", ["--bind", "127.0.0.1", "--port", $"{port}", "--save", "", "--dir", _folder]);
        await Eventually.Holds("Redis starts", () => redis.Output.Contains("Ready to accept", StringComparison.Ordinal));
        _redisSetting = [$"--Redis=127.0.0.1:{port},connectTimeout=120000,syncTimeout=120000,asyncTimeout=120000"];
    }

    public Task StartAsync(params int[] processes) => _processes.StartAsync(NamesOf(processes));

    public Task KillAsync(params int[] processes) => _processes.KillAsync(NamesOf(processes));

    public Task StopAsync(int process) => _processes.StopAsync(_places[process].Name);

    /// <summary>Posts to a route of a process, and returns the answer.</summary>
    public async Task<string> PostAsync(int process, string path, Sending? notes = null)
    {
        using HttpResponseMessage response = await _http.PostAsJsonAsync(Url(process, path), notes);
        return await response.EnsureSuccessStatusCode().Content.ReadAsStringAsync();
    }

    /// <summary>Sends notes from a process.</summary>
    /// <exception cref="InvalidOperationException">A send has failed.</exception>
    public async Task SendAsync(int process, Sending notes, string hub = "room")
    {
        string answer = await PostAsync(process, $"/{hub}/send", notes);
        if (answer != "done") throw new InvalidOperationException(answer);
    }

    public Task LogsAsync(int process, string text) =>
        Eventually.Holds($"the log says: {text}", () => this[process].Output.Contains(text, StringComparison.Ordinal));

    public async ValueTask DisposeAsync()
    {
        await _processes.DisposeAsync();
        if (_redis is not null) await _redis.DisposeAsync();
        _http.Dispose();
    }

    private string[] NamesOf(int[] processes) => Array.ConvertAll(processes, process => _places[process].Name);

    private string[] CommandOf(int process, int nodes, string[] list)
    {
        (NodePlace place, string[] settings) = (_places[process], Settings(process));
        bool connects = settings.Any(static setting => setting.Contains(":Connection:", StringComparison.Ordinal));
        string[] role = connects ? [] : [.. list, process < nodes ? $"--Orleans:Quorleans:Node={place.Name}" : "--IsClient=true"];
        return
        [
            Programs.HubApplication, "--contentRoot", _folder, "--urls", $"http://127.0.0.1:{place.FirstPort + 2}",
            "--hostBuilder:reloadConfigOnChange=false", "--Logging:LogLevel:Default=Warning", $"--Orleans:Quorleans:Secret={Secret}",
            "--Orleans:Endpoints:AdvertisedIPAddress=127.0.0.1", $"--Orleans:Endpoints:SiloPort={place.FirstPort}",
            $"--Orleans:Endpoints:GatewayPort={place.FirstPort + 1}", .. role, .. _redisSetting, .. settings,
        ];
    }
}
