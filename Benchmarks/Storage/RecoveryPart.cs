using System.Diagnostics;
using Quorleans.Client;
using Quorleans.Tests.Shared.Capacity;
using Quorleans.Tests.Shared.Processes;

namespace Quorleans.Benchmarks.Storage;

/// <summary>Three processes with default settings: a backup, the rebuild of a lost disk, and a restore into a new cluster.</summary>
internal static class RecoveryPart
{
    private static readonly TimeSpan Timeout = TimeSpan.FromHours(1);

    public static long BytesOf(StoragePlan plan) => Math.Min(2_000_000_000, plan.LargeBytes);

    public static Task<IReadOnlyList<Mark>> MeasureAsync(StoragePlan plan, CancellationToken cancellationToken) =>
        plan.InFolderAsync<IReadOnlyList<Mark>>("recovery", async folder =>
        {
            KnownData data = new(BytesOf(plan), StoragePlan.ValueBytes);
            double gigabytes = BytesOf(plan) / 1e9;
            string file = Path.Combine(folder, "store.qbackup"), first = Path.Combine(folder, "first");
            List<Mark> marks = [];
            await using (ClusterProcesses cluster = Create(first))
            {
                SizeOptions.Say($"three processes load {data.Keys} keys");
                await cluster.StartAsync([.. cluster.Nodes]);
                await using (ICluster client = await ConnectAsync(cluster))
                    await data.WriteAllAsync(client.Clerk, new Tally(), cancellationToken);
                await TimeAsync("backup", () => RunCliAsync(cluster, "backup", file));

                await cluster.KillAsync("n3");
                Directory.Delete(Path.Combine(first, "data", "n3"), recursive: true);
                await TimeAsync("rebuild of a lost disk", async () =>
                {
                    await cluster.BeginAsync("n3");
                    await cluster.WaitReadyAsync("n3", cancellationToken);
                });
                // Another node may stop only if n3 has its votes and its data back.
                await RunCliAsync(cluster, "doctor", "--may-stop", "n1");
            }

            Directory.Delete(first, recursive: true);
            await using ClusterProcesses empty = Create(Path.Combine(folder, "second"));
            await empty.StartAsync([.. empty.Nodes]);
            await TimeAsync("restore into a new cluster", () => RunCliAsync(empty, "restore", file));
            await using ICluster reader = await ConnectAsync(empty);
            await data.ReadAllAsync(reader.Clerk, new Tally(), cancellationToken);
            return marks;

            ClusterProcesses Create(string path) => new(Directory.CreateDirectory(path).FullName) { Silo = plan.Silo, Timeout = Timeout };

            async Task<ICluster> ConnectAsync(ClusterProcesses cluster) => await new OrleansConnector().ConnectAsync(
                new() { Gateways = "", Config = cluster.Config, Timeout = Timeout, ConfigureClerk = KnownData.UseLargeBatches },
                cancellationToken);

            async Task RunCliAsync(ClusterProcesses cluster, params string[] command)
            {
                await using ChildProcess cli = await ChildProcess.StartAsync(Programs.Client, ["--config", cluster.Config, .. command]);
                int status = await cli.WaitAsync(Timeout).WaitAsync(cancellationToken);
                if (status != 0) throw new InvalidOperationException($"{command[0]} has ended with status {status}.\n{cli}");
            }

            async Task TimeAsync(string what, Func<Task> step)
            {
                SizeOptions.Say($"{what}");
                long started = Stopwatch.GetTimestamp();
                await step();
                double seconds = Stopwatch.GetElapsedTime(started).TotalSeconds;
                marks.Add(Mark.Beside($"{what}: {Mark.Text(gigabytes, "GB")}; for each gigabyte",
                    $"{Mark.Text(seconds, "s")}; {Mark.Text(seconds / gigabytes, "s")}"));
            }
        });
}
