using System.Security.Cryptography;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Quorleans.Clerk;
using Quorleans.Tests.Shared;

namespace Quorleans.Hosting.Tests;

/// <summary>The values that count as a secret, and the options that name its file.</summary>
public sealed class SecretSettingTests : IDisposable
{
    private const string Placeholder = "REPLACE-THIS-WITH-YOUR-OWN-SECRET-BEFORE-YOU-DEPLOY";
    private readonly TestDirectory _folder = TestDirectory.OnDisk();
    private readonly string _old = ClusterSecret.Create(), _new = ClusterSecret.Create();

    public void Dispose() => _folder.Dispose();

    [Theory]
    [InlineData(Placeholder)]
    [InlineData("/tmp/tmp.Xy3kQ9aBcd/run/secrets/quorleans-cluster-secret")]
    [InlineData("/var/lib/kubelet/pods/6f1c0a52-93be-4c7d-a1e0-5b82d94f37c6/volumes/key")]
    [InlineData(@"C:\Users\ann\AppData\Local\Temp\x81Kq0\Zr7Tb2Lw9\shop.key")]
    [InlineData("deploy/production/shop/keys/store/cluster.txt")]
    [InlineData("https://shop.vault.azure.net/keys/store/6f1c0a5293be4c7da1e05b82d94f37c6")]
    [InlineData("@Microsoft.KeyVault(SecretUri=https://shop.vault.azure.net/secrets/store)")]
    [InlineData("${SHOP_PRODUCTION_STORE_CLUSTER_KEY_FROM_THE_VAULT}")]
    [InlineData("ThisIsMyVerySecretKeyForTheProductionCluster2025")]
    [InlineData("aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa")]
    [InlineData("0123456789012345678901234567890123456789012")]
    [InlineData("abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQ")]
    [InlineData("Hunter2!Hunter2!Hunter2!Hunter2!Hunter2!Hunter2!")]
    [InlineData("dGhlLWtleS1vZi1vdXItc2hvcC1pbi1wcm9kdWN0aW9uCg==")]
    public void AValueThatIsNotRandom_IsWeak_AlsoBesideAGoodOne(string value)
    {
        Assert.True(ClusterSecret.Parse(value, "It").IsWeak);
        Assert.True(ClusterSecret.Parse($"{_new},{value}", "It").IsWeak);
    }

    [Fact]
    public void RandomValues_AreNotWeak_InTheUsualEncodings()
    {
        const string letters = "abcdefghijklmnopqrstuvwxyz", digits = "0123456789";
        string both = letters + letters.ToUpperInvariant();
        Random random = new(1);
        for (int i = 0; i < 2000; i++)
        {
            byte[] bytes = SHA256.HashData(BitConverter.GetBytes(i));
            string base64 = Convert.ToBase64String(bytes);
            string[] values =
            [
                base64, System.Buffers.Text.Base64Url.EncodeToString(bytes), Convert.ToHexStringLower(bytes), $"shop-secret-{base64}",
                Convert.ToBase64String(System.Text.Encoding.ASCII.GetBytes(base64)), $"{new Guid(bytes[..16])}{new Guid(bytes[16..])}",
                random.GetString(both + digits, 44), random.GetString(letters, 43), random.GetString(digits, 78),
            ];
            Assert.DoesNotContain(values, SecretStrength.IsWeak);
        }
    }

    [Fact]
    public void AFile_IsRelativeToTheContentRoot_AndListsTheSecretsOfARotation()
    {
        Write($"{_new}\n{_old}\n");
        ClusterSecret read = new QuorleansOptions { SecretFile = "key", Secret = "" }.ReadSecret(_folder.Path)!;
        Assert.Equal(ClusterSecret.Parse(_new, "It").Proof, read.Proof);
        Assert.True(read.Accepts(ClusterSecret.Parse(_old, "It").Proof));
        Assert.DoesNotContain([ClusterSecret.Parse(ClusterSecret.Create(), "It").Proof, _old, "", null], read.Accepts);
    }

    [Theory]
    [InlineData("key", Placeholder, false, "not random")]
    [InlineData("key", "short", false, "too short")]
    [InlineData("key", null, true, "set one of them")]
    [InlineData("missing", null, false, "does not exist")]
    [InlineData("", null, false, "is a folder")]
    public async Task AWrongFile_IsRefusedByEveryHost_WithoutItsText(string name, string? content, bool setsBoth, string cause)
    {
        Write(content ?? _old);
        (string file, string? secret) = (Path.Combine(_folder.Path, name), setsBoth ? _new : null);
        Func<Task>[] hosts =
        [
            () => Task.FromResult(new QuorleansOptions { SecretFile = file, Secret = secret }.ReadSecret(_folder.Path)),
            () => Task.FromResult(new ClerkConnectionOptions { SecretFile = file, Secret = secret }.OpenSecurity(default)),
            async () =>
            {
                await using EmbeddedCluster cluster = new(new EmbeddedClusterOptions
                {
                    DataDirectory = Path.Combine(_folder.Path, "data"), SiloPort = 0, GatewayPort = 0, SecretFile = file, Secret = secret,
                });
                await cluster.StartAsync();
            },
        ];
        foreach (Func<Task> host in hosts)
        {
            string message = (await Assert.ThrowsAsync<ClusterException>(host)).Message;
            Assert.Contains(cause, message, StringComparison.Ordinal);
            Assert.DoesNotContain([_old, _new, Placeholder], text => message.Contains(text, StringComparison.Ordinal));
        }
    }

    [Fact, Slow]
    public async Task AWeakSecret_StillServes_WithAnErrorAndAnAlarm_UntilAFileReplacesIt()
    {
        await using ApplicationSilos silos = new(1);
        await silos.StartAllAsync(static options => options.Secret = Placeholder);
        await silos.ClerkOf(0).PutAsync("a", "1");
        Assert.Contains("OLD,NEW", Assert.Single(silos.Log, IsError), StringComparison.Ordinal);
        Assert.DoesNotContain(silos.Log, static line => line.Contains(Placeholder, StringComparison.Ordinal));
        (_, string report, _) = await Cli.RunAsync(silos.PortsOf(0)[1], "doctor", "--json", "--secret-file", Write(Placeholder));
        Assert.Matches("\"kind\":\"weak-secret\".*OLD,NEW", report);
        Assert.Contains(await AlarmsOfPageAsync(), static alarm => alarm.Kind == "weak-secret");

        string file = Write(_new);
        await silos.StartAsync(0, options => options.SecretFile = file);
        using (IHost client = await silos.StartClientAsync(options => options.SecretFile = file))
        {
            Assert.Equal("1", await client.Services.GetRequiredService<IClerk>().GetStringAsync("a"));
            await client.StopAsync();
        }

        Assert.Single(silos.Log, IsError);
        Assert.DoesNotContain(await AlarmsOfPageAsync(), static alarm => alarm.Kind == "weak-secret");

        static bool IsError(string line) => line.StartsWith("Error: The cluster's secret is not random", StringComparison.Ordinal);

        async Task<IReadOnlyList<ClusterAlarm>> AlarmsOfPageAsync() => (await ApplicationObserver.AssessAsync(silos.ServicesOf(0))).Alarms;
    }

    private string Write(string content)
    {
        string path = Path.Combine(_folder.Path, "key");
        File.WriteAllText(path, content);
        return path;
    }
}
