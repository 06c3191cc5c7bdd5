using System.Text;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Storage;
using Quorleans.Client;
using Quorleans.Client.Demo;
using Quorleans.Client.Sql;
using Quorleans.Hosting.Tests;
using Quorleans.Providers;
using Quorleans.Tests.Shared;

namespace Quorleans.Sql.Tests;

/// <summary>A silo with a secret and an archive, and the CLI for it.</summary>
public sealed class Application : IAsyncLifetime, IIncomingGrainCallFilter
{
    private const string Secret = "Zk3vT8qLw1nXr6bYc9dHs2mJp5fGa7eUo4iKt0yNx8Q=";
    private readonly TestDirectory _root = TestDirectory.OnDisk();
    private readonly SecuredSilos _silos = new(1);

    public IServiceProvider Services => _silos.ServicesOf(0);

    public GrainStates States => Services.GetRequiredService<GrainStates>();

    public string[] Address => ["--gateway", $"127.0.0.1:{_silos.PortsOf(0)[1]}", "--secret-file", PathOf("secret"), "--timeout", "60"];

    /// <summary>Sees each call that the silo gets.</summary>
    public Func<IIncomingGrainCallContext, Task>? Before { get; set; }

    public static Task LoadEngineAsync() =>
        EngineTool.LoadAsync(Programs.PathWithSqlEngine.Split(Path.PathSeparator), TestContext.Current.CancellationToken);

    public string PathOf(string name) => Path.Combine(_root.Path, name);

    public async ValueTask InitializeAsync()
    {
        await LoadEngineAsync();
        await File.WriteAllTextAsync(PathOf("secret"), Secret);
        await _silos.StartAsync(
            0, options => (options.Secret, options.Archive) = (Secret, PathOf("archive")), silo => silo.AddIncomingGrainCallFilter(this));
    }

    public async Task WriteAsync<T>(GrainId grain, T value)
    {
        (IGrainStorage storage, GrainState<T> state) = (Services.GetRequiredKeyedService<IGrainStorage>("Default"), new(value));
        await storage.ReadStateAsync("state", grain, state);
        state.State = value;
        await storage.WriteStateAsync("state", grain, state);
    }

    public async Task<(int Status, string Output, string Error)> RunAsync(string[] words, string input = "", bool isTerminal = false)
    {
        using MemoryStream printed = new();
        using StringWriter error = new();
        using ClientOutput output = new(printed, error, isTerminal);
        await using SharedConnector connector = new(new OrleansConnector());
        using Interrupts interrupts = Interrupts.None();
        ClientContext context = new()
        {
            Output = output, Connector = connector, NodeAdmin = static endpoint => new HttpNodeAdmin(endpoint),
            DemoCluster = static () => new EmbeddedDemoCluster(), Input = () => new MemoryStream(Encoding.UTF8.GetBytes(input)),
        };
        int status = await new ClientApplication(context).RunCommandAsync([.. words, .. Address], interrupts);
        return (status, Encoding.UTF8.GetString(printed.ToArray()), error.ToString());
    }

    /// <summary>Runs a command that must succeed.</summary>
    public async Task<string> PrintAsync(params string[] words)
    {
        (int status, string output, string error) = await RunAsync(words);
        Assert.True(status == 0, error);
        return output;
    }

    public async Task Invoke(IIncomingGrainCallContext context)
    {
        if (Before is { } before) await before(context);
        await context.Invoke();
    }

    public async ValueTask DisposeAsync()
    {
        await _silos.DisposeAsync();
        _root.Dispose();
    }
}
