using System.Security.Cryptography;
using Orleans.Configuration;
using Quorleans.Tests.Shared;

namespace Quorleans.Hosting.Tests;

[Slow]
public sealed class ProductionChecklistTests
{
    [Fact]
    public async Task Findings_FollowTheSettings()
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "Only Linux lists its mounts in a file.");
        string secret = Convert.ToBase64String(RandomNumberGenerator.GetBytes(32));
        await using ApplicationSilos silos = new(1);
        await silos.StartAsync(0, static _ => { }, static silo => silo.Configure<GrainDirectoryOptions>(
            static cache => cache.CacheSize = 1_000_001));
        string[] parts = ["slow-detection", "no-placement", "no-load-shedding", "no-heap-limit", "large-directory-cache"];
        Assert.Equal(
            ["few-machines", "no-tls", "service-id", "temporary-data", "no-backups", .. parts, "inferred-classes"], await FindAsync());
        await silos.StartAsync(
            0, options => (options.Secret, options.Backup.Folder) = (secret, "backups"),
            static silo => silo.UseQuorleansDefaults(QuorleansDefaults.V0_11).UseQuorleansStrictClasses()
                .Configure<ClusterOptions>(static ids => ids.ServiceId = "shop"));
        Assert.Equal(["few-machines", "temporary-data", "local-backups"], await FindAsync());

        async Task<IEnumerable<string>> FindAsync()
        {
            ClusterOverview seen = null!;
            await Eventually.Holds("the node reports", async () =>
                (seen = await ApplicationObserver.AssessAsync(silos.ServicesOf(0))).Nodes is [{ Details: not null }]);
            return ProductionChecklist.Find(seen).Select(static finding => finding.Kind);
        }
    }
}
