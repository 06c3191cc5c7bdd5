using System.Collections.Concurrent;
using System.Globalization;
using Quorleans.Tests.Shared;
using Quorleans.Tests.Shared.Processes;

namespace Quorleans.Providers.Tests.Shapes;

/// <summary>Processes of several builds of <c>Fixtures/Bank.cs</c>, with TLS.</summary>
public sealed class DeploymentTests(ITestOutputHelper output) : IAsyncDisposable
{
    private const int Accounts = 30, WritesPerStep = 100;
    private readonly TestDirectory _folder = TestDirectory.OnDisk();
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false }) { Timeout = Eventually.Timeout };
    private readonly ConcurrentDictionary<string, string> _programs = [];
    private readonly Dictionary<int, ChildProcess> _silos = [];
    private readonly string _secret = $"{Guid.NewGuid():N}{Guid.NewGuid():N}";
    private readonly int _port = Ports.FindRun(12);

    public async ValueTask DisposeAsync()
    {
        foreach (ChildProcess silo in _silos.Values)
        {
            if (TestContext.Current.TestState?.Result == TestResult.Failed) output.WriteLine(silo.ToString());
            await silo.DisposeAsync();
        }

        _http.Dispose();
        _folder.Dispose();
    }

    [Fact, Slow]
    public async Task Deployment_Rollback_AndDeploymentUnderLoad_LoseNoValue()
    {
        int[] all = [0, 1, 2];
        string[] nodes = [.. all.Select(i => $"--Orleans:Quorleans:Nodes:{i}=127.0.0.1:{PortOf(i) + 3}")];
        foreach (int i in all) await ReplaceAsync(i, "FIRST", [.. nodes, $"--Orleans:Quorleans:Node=n{i + 1}"]);
        ConcurrentQueue<(int Account, string Marks)> acknowledged = [];
        using CancellationTokenSource end = new();
        int numbers = 0;
        Task load = Task.WhenAll(all.Select(WriteAsync));
        try
        {
            await ProgressAsync(0);
            foreach ((string build, int i) in ((string[])["SECOND", "FIRST", "SECOND"]).SelectMany(build => all.Select(i => (build, i))))
            {
                await ReplaceAsync(i, build, [.. nodes, $"--Orleans:Quorleans:Node=n{i + 1}"]);
                await ProgressAsync(i);
            }
        }
        finally
        {
            await end.CancelAsync();
            await load;
        }

        foreach (IGrouping<int, string> account in acknowledged.GroupBy(static one => one.Account, static one => one.Marks))
            Assert.Empty(account.SelectMany(static one => one.Split(' ')).Except((await GetAsync(0, $"show/{account.Key}")).Split(' ')));
        output.WriteLine($"{acknowledged.Count} acknowledged writes");

        async Task ProgressAsync(int silo)
        {
            await HasSilosAsync(silo, all.Length);
            int target = acknowledged.Count + WritesPerStep;
            await Eventually.Holds("the load goes on", () => acknowledged.Count >= target);
        }

        async Task WriteAsync(int silo)
        {
            using PeriodicTimer rate = new(TimeSpan.FromMilliseconds(30));
            while (!end.IsCancellationRequested && await rate.WaitForNextTickAsync())
            {
                (int number, int account) = (Interlocked.Increment(ref numbers), Random.Shared.Next(Accounts));
                try
                {
                    acknowledged.Enqueue((account, await GetAsync(silo, $"add/{account}/{number}")));
                }
                catch (Exception e) when (Expected.FailedRequest(e))
                {
                    // The silo, or that of the grain, is being replaced.
                }
            }
        }
    }

    /// <summary>With the variable QUORLEANS_CHECKED_STATES, its output measures the check.</summary>
    [Fact, Slow]
    public async Task Check_ReadsAClusterAndAnArchive_AndCreatesNoStore()
    {
        int states = int.Parse(Environment.GetEnvironmentVariable("QUORLEANS_CHECKED_STATES") ?? "100", CultureInfo.InvariantCulture);
        string archive = Path.Combine(_folder.Path, "archive"), pipeline = Path.Combine(_folder.Path, "pipeline");
        await ReplaceAsync(0, "FIRST", [$"--Orleans:Quorleans:Archive={archive}"]);
        await HasSilosAsync(0, 1);
        foreach (string path in (string[])["add/66/1", "fill/loan/1", $"fill/account/{states - 2}"]) await GetAsync(0, path);
        string clean = $"States: {states} (0 skipped). Events: 0. Problems: 0.", cluster = $"127.0.0.1:{_port + 2}";
        Assert.Contains(clean, await CheckAsync("SECOND", cluster));
        await Eventually.Holds(
            "the archive has the states", async () => (await CheckAsync("FIRST", archive)).Contains(clean, StringComparison.Ordinal));
        Assert.Matches(
            $"(?s)LosesMember: {states - 1},.*Account.Credits.*NoGrainClass: 1, such as loan/1000", await CheckAsync("BAD", archive));

        // Any host locks a hidden file when it chooses its ports.
        Assert.All(Directory.GetFiles(pipeline, "*", SearchOption.AllDirectories), file => Assert.StartsWith(".", Path.GetFileName(file)));

        await ReplaceAsync(0, "BAD", []);
        await Eventually.Holds("the start warns", () => _silos[0].Output.Contains("[GrainType(\"loan\")]", StringComparison.Ordinal));
        Assert.Contains("Account.Credits", _silos[0].Output);

        async Task<string> CheckAsync(string build, string source)
        {
            await using ChildProcess check = await RunAsync(build, pipeline, [$"--check={source}", $"--secret={_secret}"]);
            await check.WaitAsync(Eventually.Timeout);
            output.WriteLine($"{build}, {source}: {check}");
            return check.Output;
        }
    }

    private int PortOf(int silo) => _port + (4 * silo);

    private Task<string> GetAsync(int silo, string path) => _http.GetStringAsync(new Uri($"http://127.0.0.1:{PortOf(silo)}/{path}"));

    private async Task HasSilosAsync(int silo, int count) => await Eventually.Holds($"{count} silos are active", async () =>
    {
        Assert.False(_silos[silo].HasExited);
        return await GetAsync(silo, "silos") == $"{count}";
    }, Expected.FailedRequest);

    private async Task ReplaceAsync(int silo, string build, string[] settings)
    {
        if (_silos.TryGetValue(silo, out ChildProcess? old))
        {
            await GetAsync(silo, "stop");
            await old.WaitAsync(Eventually.Timeout);
            Assert.DoesNotMatch("endangers|JsonSerializationException", old.Output);
            await old.DisposeAsync();
        }

        _silos[silo] = await RunAsync(build, Path.Combine(_folder.Path, $"silo{silo}"),
        [
            $"--urls=http://127.0.0.1:{PortOf(silo)}", $"--Orleans:Endpoints:SiloPort={PortOf(silo) + 1}",
            $"--Orleans:Endpoints:GatewayPort={PortOf(silo) + 2}", $"--Orleans:Quorleans:Port={PortOf(silo) + 3}",
            $"--Orleans:Quorleans:Secret={_secret}", .. settings,
        ]);
    }

    private Task<ChildProcess> RunAsync(string build, string folder, string[] settings) => ChildProcess.StartAsync("dotnet",
    [
        _programs.GetOrAdd(build, name => Compiler.Publish(Compiler.Fixture("Bank.cs"), name, Path.Combine(_folder.Path, name))),
        "--Logging:LogLevel:Default=Warning", "--Orleans:Endpoints:AdvertisedIPAddress=127.0.0.1", .. settings,
    ], folder: Directory.CreateDirectory(folder).FullName);
}
