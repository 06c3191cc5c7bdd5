using System.Text;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Storage;
using Quorleans.Client.Sql;
using Quorleans.Providers;
using Quorleans.Providers.Storage;
using Quorleans.Tests.Shared;

namespace Quorleans.Sql.Tests;

/// <summary>A silo with a secret and an archive, and the CLI for it.</summary>
public sealed class Application : IAsyncLifetime, IIncomingGrainCallFilter
{
    /// <summary>The columns of the terminal.</summary>
    public const int Width = 80;

    private const string Secret = "Zk3vT8qLw1nXr6bYc9dHs2mJp5fGa7eUo4iKt0yNx8Q=";
    private readonly TestDirectory _root = TestDirectory.OnDisk();
    private readonly ApplicationSilos _silos = new(1);

    public static GrainIndex<Parcel, int> ByWeight { get; } = new("weight", "indexed", "state", static parcel => [parcel.Weight]);

    public IGrainStorage Storage => Services.GetRequiredKeyedService<IGrainStorage>("Default");

    public IServiceProvider Services => _silos.ServicesOf(0);

    public GrainStates States => Services.GetRequiredService<GrainStates>();

    public string[] Address => ["--gateway", $"127.0.0.1:{_silos.PortsOf(0)[1]}", "--secret-file", PathOf("secret"), "--timeout", "60"];

    /// <summary>Sees each call that the silo gets.</summary>
    public Func<IIncomingGrainCallContext, Task>? Before { get; set; }

    public static Task LoadEngineAsync() =>
        EngineTool.LoadAsync(Programs.PathWithSqlEngine.Split(Path.PathSeparator), TestContext.Current.CancellationToken);

    public static GrainId IdOf(string type, long key) => GrainId.Create(GrainType.Create(type), GrainIdKeyExtensions.CreateIntegerKey(key));

    public string PathOf(string name) => Path.Combine(_root.Path, name);

    public async ValueTask InitializeAsync()
    {
        await LoadEngineAsync();
        await File.WriteAllTextAsync(PathOf("secret"), Secret);
        await _silos.StartAsync(
            0, options => (options.Secret, options.Archive) = (Secret, PathOf("archive")),
            silo => silo.AddIncomingGrainCallFilter(this).AddQuorleansIndex(ByWeight)
                .AddQuorleansGrainStorage("old", static (QuorleansGrainStorageOptions options) => options.KeyPrefix = "old")
                .AddQuorleansGrainStorage("moving", static (QuorleansGrainStorageOptions options) => options.MigrateFrom("old")));
    }

    public async Task WriteAsync<T>(GrainId grain, T value)
    {
        GrainState<T> state = await LoadAsync<T>(grain);
        state.State = value;
        await Storage.WriteStateAsync("state", grain, state);
    }

    public async Task<GrainState<T>> LoadAsync<T>(GrainId grain)
    {
        GrainState<T> state = new();
        await Storage.ReadStateAsync("state", grain, state);
        return state;
    }

    public async Task<T> ReadAsync<T>(GrainId grain) => (await LoadAsync<T>(grain)).State!;

    public async Task<string> ReadRecordAsync(GrainId grain) =>
        Encoding.UTF8.GetString((await States.Indexes.Store.ReadAsync(KeyOf(grain), default)).Content!.Value.Span);

    /// <summary>Stores a record as another process would; clears it for null.</summary>
    public async Task ImportAsync(GrainId grain, string? json)
    {
        StateStore store =
            new(States.Indexes.Clerk, Services.GetLimits(null), int.MaxValue) { Writer = new($"{Guid.NewGuid()}", Services) };
        (StateETag etag, _) = await store.ReadAsync(KeyOf(grain), default);
        ReadOnlyMemory<byte>? content = json is null ? default(ReadOnlyMemory<byte>?) : new BinaryData(json);
        await store.WriteAsync(KeyOf(grain), store, etag.Text, content, default);
    }

    internal StateKey KeyOf(GrainId grain) => States.Source.Scope.StateOf(grain, "state");

    public Task<(int Status, string Output, string Error)> RunAsync(string[] words, string input = "", bool isTerminal = false) =>
        InProcessCli.RunAsync([.. words, .. Address], input, isTerminal ? Width : null);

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
