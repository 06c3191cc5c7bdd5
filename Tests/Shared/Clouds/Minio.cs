namespace Quorleans.Tests.Shared.Processes;

/// <summary>A MinIO server with one bucket and dummy credentials.</summary>
/// <param name="folder">Its data.</param>
/// <param name="host">An address of this machine.</param>
internal sealed class Minio(string folder, string host = "127.0.0.1") : IAsyncDisposable
{
    private const string Bucket = "archive", User = DummyCloud.User, Password = DummyCloud.Password;
    private readonly string _address = FormattableString.Invariant($"{host}:{Ports.FindRun(1)}");

    /// <summary>The program; null if it is not installed.</summary>
    public static string? Program { get; } = Find("minio");

    /// <summary>The running server.</summary>
    public ChildProcess? Process { get; private set; }

    /// <summary>The setting for an archive in the bucket.</summary>
    public string Location => $"s3://{Bucket}/shop?endpoint=http://{_address}";

    /// <summary>Finds a program on the path.</summary>
    public static string? Find(string name) => (Environment.GetEnvironmentVariable("PATH") ?? "").Split(Path.PathSeparator)
        .Select(part => Path.Combine(part, name)).FirstOrDefault(File.Exists);

    /// <summary>Starts the server, after killing it if it runs, and waits until it serves.</summary>
    public async Task StartAsync()
    {
        await DisposeAsync();
        Directory.CreateDirectory(Path.Combine(folder, Bucket));
        Dictionary<string, string> settings = new()
        {
            ["MINIO_ROOT_USER"] = User, ["MINIO_ROOT_PASSWORD"] = Password, ["MINIO_UPDATE"] = "off", ["MINIO_BROWSER"] = "off",
        };
        Process = await ChildProcess.StartAsync(Program!, ["server", folder, "--address", _address], environment: settings);
        using HttpClient http = new(new SocketsHttpHandler { UseProxy = false });
        await Eventually.Holds(
            "MinIO serves", async () => (await http.GetAsync(new Uri($"http://{_address}/minio/health/cluster"))).IsSuccessStatusCode,
            static e => e is HttpRequestException);
    }

    public async ValueTask DisposeAsync()
    {
        if (Process is { } running) await running.DisposeAsync();
        Process = null;
    }
}
