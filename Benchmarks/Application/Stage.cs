using Quorleans.Benchmarks.Peers;
using Quorleans.Benchmarks.Peers.Servers;
using Quorleans.Tests.Shared.Databases;

namespace Quorleans.Benchmarks.Application;

/// <summary>Starts the stores that are up together. Disposing of it ends their processes, and removes their files.</summary>
/// <param name="setup">The programs and the folder.</param>
/// <param name="cancellationToken">Gives up.</param>
internal sealed class Stage(Setup setup, CancellationToken cancellationToken) : IAsyncDisposable
{
    private readonly DirectoryInfo _folder = setup.Folder.CreateSubdirectory(Path.GetRandomFileName());
    private readonly Stack<IAsyncDisposable> _started = [];
    private IPeerServers? _relay;

    /// <summary>The number of processes of each application.</summary>
    public int Processes { get; init; } = 3;

    /// <summary>The number of PostgreSQL's standbys.</summary>
    public int Standbys { get; init; }

    /// <inheritdoc cref="CartProcesses.RuntimeSettings"/>
    public RuntimeSettings RuntimeSettings { get; init; } = setup.RuntimeSettings;

    /// <summary>Gives each process of the application the template's heap in such a container. A database has no limit.</summary>
    public int? ContainerMebibytes { get; init; }

    /// <summary>Further variables of the processes, if there are no <see cref="Conditions"/>.</summary>
    public Dictionary<string, string> Variables { get; init; } = [];

    /// <summary>Can slow the stores; null leaves them as they are.</summary>
    public Conditions? Conditions { get; init; }

    /// <summary>Explains how to install a store if it is missing; null if it is installed.</summary>
    public static string? Missing(string store, string? redis) => store switch
    {
        Store.Redis or Store.ProtectedRedis when redis is null => StoreKind.Of(StoreKind.Redis).Missing(),
        Store.PostgreSQL when OrleansPostgres.Folder is null => "PostgreSQL is not installed: apt install postgresql",
        _ => null,
    };

    public DirectoryInfo NewFolder() => _folder.CreateSubdirectory(Path.GetRandomFileName());

    public T Keep<T>(T started)
        where T : IAsyncDisposable
    {
        _started.Push(started);
        return started;
    }

    /// <summary>Lets the connections of all stores that start from now on pass a relay.</summary>
    public async Task StartRelayAsync() => _relay = Keep(await Conditions!.StartRelayAsync(cancellationToken));

    /// <summary>Starts the application on an empty storage.</summary>
    /// <param name="store">A database, or the name of a version of Quorleans.</param>
    /// <param name="features">Further settings of the application.</param>
    /// <param name="program">The application, if it is not that of the setup.</param>
    public async Task<Deployment> StartAsync(string store, string[]? features = null, string? program = null)
    {
        if (Missing(store, setup.Redis) is { } missing) throw new InvalidOperationException(missing);
        program ??= await setup.GetProgramAsync();
        Dictionary<string, string> variables = Conditions?.VariablesFor(_relay) ?? Variables;
        string redis = setup.Redis ?? RedisServer.Program;
        string certificates = Path.Combine(_folder.FullName, "certificates");
        if (store == Store.ProtectedRedis)
        {
            await EtcdCertificates.MakeAsync(certificates, cancellationToken);
            features = [.. features ?? [], $"--Certificates={certificates}"];
        }

        IPeerServers? database = store switch
        {
            Store.Redis => Keep(await RedisServer.StartAsync(NewFolder().FullName, cancellationToken, redis, variables)),
            Store.ProtectedRedis => Keep(await RedisServer.StartProtectedAsync(NewFolder(), certificates, redis, cancellationToken)),
            Store.PostgreSQL => Keep(
                await PostgresServer.StartAsync(NewFolder().FullName, ["--max_connections=250"], cancellationToken, Standbys, variables)),
            _ => null,
        };
        if (store == Store.PostgreSQL) await PostgresStreams.CreateAsync(database!.Endpoints);
        CartProcesses carts = Keep(new CartProcesses(Processes)
        {
            Variables = variables, RuntimeSettings = RuntimeSettings, ContainerMebibytes = ContainerMebibytes,
        });
        string? setting = database is null ? null : $"--{store}={database.Endpoints}";
        await carts.StartAsync(program, NewFolder(), setting, features ?? [], cancellationToken);
        return new Deployment(store, carts, database, _relay, cancellationToken);
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        while (_started.TryPop(out IAsyncDisposable? started)) await started.DisposeAsync();
        _folder.Delete(recursive: true);
    }
}
