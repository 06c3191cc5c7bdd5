using System.Security.Cryptography;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Storage;
using Quorleans.Benchmarks.Peers.Servers;
using Quorleans.Benchmarks.Providers;
using Quorleans.Clerk;
using Quorleans.Hosting;
using Quorleans.Tests.Shared.Capacity;
using Quorleans.Tests.Shared.Databases;

namespace Quorleans.Benchmarks.Storage;

/// <summary>Writes of cold grain states by our provider and by Orleans' ADO.NET provider, in the same silo.</summary>
internal static class PostgresPart
{
    private const string Postgres = "bench-postgres", StateName = "profile";
    private const int Nodes = 3, OurFillers = 1024;
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(1);

    public static Task<IReadOnlyList<Mark>> MeasureAsync(StoragePlan plan, CancellationToken cancellationToken) =>
        plan.InFolderAsync<IReadOnlyList<Mark>>("postgres", async folder =>
        {
            if (OrleansPostgres.Folder is null)
                return [new Mark("grain states, against PostgreSQL", "not installed: apt-get install postgresql", "≥ 2×", false)];
            await using IPeerServers server = await PostgresServer.StartAsync(
                Directory.CreateDirectory(Path.Combine(folder, "server")).FullName,
                [FormattableString.Invariant($"--shared_buffers={plan.BudgetBytes >> 20}MB")], cancellationToken);
            return await CompareAsync(plan, Path.Combine(folder, "quorleans"), server.Endpoints, cancellationToken);
        });

    private static async Task<IReadOnlyList<Mark>> CompareAsync(
        StoragePlan plan, string folder, string connection, CancellationToken cancellationToken)
    {
        await using EmbeddedCluster cluster = new(new EmbeddedClusterOptions
        {
            DataDirectory = folder, Nodes = Nodes, SiloPort = 0, GatewayPort = 0, MemoryBudgetBytes = Nodes * plan.BudgetBytes,
            ConfigureSilo = (_, silo) =>
            {
                silo.Services.AddQuorleansClerk(static clerk => clerk.OperationTimeout = Timeout);
                silo.AddQuorleansGrainStorage(Storages.Quorleans);
                silo.AddAdoNetGrainStorage(Postgres, options => (options.Invariant, options.ConnectionString) = ("Npgsql", connection));
            },
        });
        await cluster.StartAsync(cancellationToken);
        IServiceProvider services = cluster.GetServices("n1")!;
        int count = (int)(plan.ColdBytes / StoragePlan.ValueBytes);
        States ours = new("Quorleans", services.GetRequiredKeyedService<IGrainStorage>(Storages.Quorleans), count);
        States other = new("PostgreSQL", services.GetRequiredKeyedService<IGrainStorage>(Postgres), count);
        await ours.FillAsync(OurFillers, cancellationToken);
        await other.FillAsync(StoragePlan.Clients, cancellationToken);
        await OrleansPostgres.ExecuteAsync(connection, "VACUUM ANALYZE OrleansStorage");
        return await Rounds.CompareAsync(
            plan, $"{plan.ColdName}, writes of cold grain states", ours.AsContender(), other.AsContender(), 2, cancellationToken);
    }

    // The ETags stay here, as in active grains, so that no read warms a state before its write.
    private sealed class States(string name, IGrainStorage storage, int count)
    {
        private const int ProgressEvery = 100_000;
        private static readonly GrainType Type = GrainType.Create("profile");

        // With the serializer's other fields, a state has about 1 KiB.
        private readonly string _text = Convert.ToBase64String(RandomNumberGenerator.GetBytes(690));
        private readonly string?[] _etags = new string?[count];

        public Contender AsContender() => new(name, client => WriteAsync(KnownData.Pick(client, StoragePlan.Clients, count)));

        public Task FillAsync(int callers, CancellationToken cancellationToken) => Callers.RunAsync(callers, async (caller, stop) =>
        {
            for (int number = caller; number < count && !stop.IsCancellationRequested; number += callers)
            {
                if (number % ProgressEvery == 0) SizeOptions.Say($"{name}: {number} of {count} states");
                await WriteAsync(number);
            }
        }, cancellationToken);

        private async Task WriteAsync(int number)
        {
            Profile profile = new() { Visits = Random.Shared.Next(), Name = _text, Items = [] };
            GrainState<Profile> state = new(profile) { ETag = _etags[number], RecordExists = _etags[number] is not null };
            await storage.WriteStateAsync(StateName, GrainId.Create(Type, GrainIdKeyExtensions.CreateIntegerKey(number)), state);
            _etags[number] = state.ETag;
        }
    }
}
