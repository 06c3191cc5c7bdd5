using System.CommandLine;
using Orleans.Configuration;
using Quorleans.Client;
using Quorleans.Client.Commands;
using Quorleans.Hosting;
using Quorleans.Tests.Shared;

namespace Quorleans.Archive.Tests;

/// <summary>The archive's location and key. No test here sends a request to a cloud; one changes the process's environment.</summary>
[Collection(nameof(SettingTests)), CollectionDefinition(nameof(SettingTests), DisableParallelization = true)]
[Slow]
public sealed class SettingTests
{
    private const string Secret = "ZHVtbXk";

    [Theory]
    [InlineData($"DefaultEndpointsProtocol=https;AccountName=shop;AccountKey={Secret}=;EndpointSuffix=example.invalid", "azure://")]
    [InlineData($"BlobEndpoint=https://shop.blob.example.invalid/;SharedAccessSignature=sv=1&sig={Secret}", "azure://")]
    [InlineData($"https://shop.blob.example.invalid/archive;AccountKey={Secret}", "azure://")]
    [InlineData($"\"accountkey={Secret}\"", "azure://")]
    [InlineData("UseDevelopmentStorage=true", "azure://")]
    [InlineData($"shop.blob.example.invalid/archive?sv=1&sig={Secret}", "https://ACCOUNT")]
    [InlineData($"https://bucket.s3.example.invalid/shop?X-Amz-Signature={Secret}", "?endpoint=URL")]
    [InlineData($"s3://user:{Secret}@bucket", "must not contain a user")]
    public void WrongLocation_IsRefused_WithoutShowingItsSecret(string location, string remedy)
    {
        string error = Assert.Throws<ClusterException>(() => Read(location)).ToString();
        Assert.Contains(remedy, error);
        Assert.DoesNotContain(Secret, error + new ArchiveOptions(location));
    }

    [Theory]
    [InlineData("env=production;old", "env=production;old")]
    [InlineData("https://shop.privatelink.blob.example.invalid/archive", "/archive")]
    [InlineData($"https://backup.example.invalid/archive?sv=1&sig={Secret}", "/archive")]
    [InlineData($"s3://bucket?region=eu&secret={Secret}&endpoint=http://127.0.0.1", "?region=eu&endpoint=http://127.0.0.1")]
    public void Location_IsShown_WithoutItsSecret(string location, string end) => Assert.EndsWith(end, Read(location).ToString());

    [Fact]
    public void Application_TakesItsKeyFromTheEnvironment_UnlessItHasTheSetting()
    {
        (string variable, string setting) = (new('v', 32), new('s', 32));
        Environment.SetEnvironmentVariable("QUORLEANS_ARCHIVE_KEY", variable);
        try
        {
            Assert.Equal((variable, setting), (Read("archive").Key, Read("archive", setting).Key));
        }
        finally
        {
            Environment.SetEnvironmentVariable("QUORLEANS_ARCHIVE_KEY", null);
        }
    }

    [Theory]
    [InlineData("", true)]
    [InlineData("?sv=1&sig=1", false)]
    public async Task Cli_NamesItsCredentials_ForAUrlWithoutASas(string query, bool isNamed)
    {
        using StringWriter error = new();
        using ClientOutput output = new(Stream.Null, error, isTerminal: false);
        ClientContext context = new() { Output = output, Connector = null!, NodeAdmin = null!, DemoCluster = null! };
        Command command = new("status");
        ArchiveSource source = new(command);
        ParseResult parsed = command.Parse(["--archive", $"{Environment.GetEnvironmentVariable("AZURE_AUTHORITY_HOST")}/a/b{query}"]);
        using OpenArchive archive = await source.OpenAsync(context, parsed, null, TestContext.Current.CancellationToken);
        Assert.Equal(isNamed, error.ToString().Contains("DefaultAzureCredential", StringComparison.Ordinal));
    }

    [Fact]
    public async Task EmptyDisk_BesideItsArchive_IsAdvisedToRestoreFirst()
    {
        using TestDirectory root = TestDirectory.OnDisk();
        await using ArchivedApplication lost = new(1, root.Path, "lost"), empty = new(1, root.Path, "empty");
        await lost.StartAsync();
        await lost.AwaitPointAsync();
        await lost.StopAsync();
        await empty.StartAsync();
        await empty.PrintsAsync("doctor", "has lost its data, restore it first");
    }

    private static ArchiveOptions Read(string location, string? key = null) => ApplicationPlan.Make(
        new QuorleansOptions { Archive = location, ArchiveKey = key }, new ClusterOptions { ServiceId = "shop" },
        new EndpointOptions { AdvertisedIPAddress = System.Net.IPAddress.Loopback }, environment: null).Archive!;
}
