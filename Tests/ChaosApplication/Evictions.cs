using System.Globalization;
using System.Text;
using Quorleans.Clerk;

namespace Quorleans.ChaosApplication;

/// <summary>
/// Increments this silo's counter without a condition, so that only the fence can stop it. Records the counters of evicted silos.
/// </summary>
internal sealed class Evictions(
    IClerk clerk, IMembershipTable table, IClusterMembershipService members, ILocalSiloDetails self, Plant plant) : BackgroundService
{
    private const string Counters = "pulse/", Witnessed = "witnessed/";
    private static readonly TimeSpan Period = TimeSpan.FromMilliseconds(500);

    /// <summary>Returns each recorded counter with its present value.</summary>
    public async Task<List<object>> ListAsync()
    {
        await WitnessAsync();
        List<object> pulses = [];
        await foreach (ScanItem item in clerk.ScanAllAsync(new ScanRequest { Prefix = Encoding.UTF8.GetBytes(Witnessed) }))
        {
            string[] names = Encoding.UTF8.GetString(item.Key.Span).Split('/');
            long seen = long.Parse(item.Value.Span, CultureInfo.InvariantCulture);
            pulses.Add(new { Silo = names[1], Witness = names[2], Seen = seen, Last = await ReadAsync(names[1]) });
        }

        return pulses;
    }

    protected override Task ExecuteAsync(CancellationToken stoppingToken)
    {
        MembershipVersion witnessed = default;
        return Task.WhenAll(
            RepeatAsync(() => clerk.IncrementAsync(Counters + self.SiloAddress.ToParsableString(), 1, stoppingToken), stoppingToken),
            RepeatAsync(async () =>
            {
                MembershipVersion version = members.CurrentSnapshot.Version;
                if (version != witnessed) await WitnessAsync();
                witnessed = version;
            }, stoppingToken));
    }

    private static async Task RepeatAsync(Func<Task> step, CancellationToken stop)
    {
        using PeriodicTimer timer = new(Period);
        while (await timer.WaitForNextTickAsync(stop))
        {
            // Failures are normal during faults.
            await step().WaitAsync(stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private async Task WitnessAsync()
    {
        foreach ((MembershipEntry row, _) in (await table.ReadAllAsync(CancellationToken.None)).Members)
        {
            bool hasLeft = row.SuspectTimes?.Exists(vote => vote.Item1.Equals(row.SiloAddress)) == true;
            if (row.Status != SiloStatus.Dead || (hasLeft && !plant.IsOn)) continue;
            string silo = row.SiloAddress.ToParsableString(), key = $"{Witnessed}{silo}/{self.SiloAddress.ToParsableString()}";
            if ((await clerk.GetAsync(key)).Found) continue;
            await clerk.CompareAndSetAsync(key, 0, (await ReadAsync(silo)).ToString(CultureInfo.InvariantCulture));
            if (plant.IsOn) await clerk.IncrementAsync(Counters + silo);
        }
    }

    private async Task<long> ReadAsync(string silo) =>
        long.Parse(await clerk.GetStringAsync(Counters + silo) ?? "0", CultureInfo.InvariantCulture);
}
