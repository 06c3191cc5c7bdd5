using System.Net;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Mvc.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Quorleans.Hosting;
using Quorleans.Tests.Shared;

namespace Quorleans.Web.Tests;

/// <summary>Tests the Shop as users test their web applications.</summary>
public sealed class WebTests : IDisposable
{
    private readonly TestDirectory _project = TestDirectory.OnDisk();

    public void Dispose() => _project.Dispose();

    [Fact, Slow]
    public async Task ExampleOfTheManual_Passes()
    {
        await using WebApplicationFactory<Program> factory = new();
        using HttpClient client = factory.CreateClient();
        await client.PostAsync("/carts/ann/items/tea", null);
        Assert.Contains("\"tea\":1", await client.GetStringAsync("/carts/ann"));
    }

    [Fact]
    public void ExampleOfTheManual_IsTheTestedOne()
    {
        string[] example = [.. Read("testing.md").SkipWhile(static line => !line.Contains("<Program> factory", StringComparison.Ordinal))
            .TakeWhile(static line => line != "```")];
        Assert.NotEmpty(example);
        Assert.Contains(string.Join('\n', ["{", .. example, "}"]), string.Join('\n', Read("WebTests.cs")), StringComparison.Ordinal);

        static IEnumerable<string> Read(string name) =>
            File.ReadLines(Path.Combine(AppContext.BaseDirectory, $"{name}.txt")).Select(static line => line.Trim());
    }

    [Fact, Slow]
    public async Task EachFactory_HasItsOwnStoreAndPorts_AndLeavesNothing()
    {
        string[] folders;
        await using (ShopFactory first = new(_project.Path), second = new(_project.Path))
        {
            second.UseKestrel(static kestrel => kestrel.Listen(IPAddress.Loopback, 0));
            Assert.Contains("\"tea\":1", await AddTeaAsync(first), StringComparison.Ordinal);
            Assert.Contains("\"tea\":1", await AddTeaAsync(second), StringComparison.Ordinal);
            int[] ports = [.. PortsOf(first), .. PortsOf(second)];
            Assert.Equal(ports, ports.Except([11111, 30000, 11115]));
            folders = [first.Store.DataDirectory, second.Store.DataDirectory];
            Assert.All(folders, static folder => Assert.True(Directory.Exists(folder)));
        }

        Assert.Empty(Directory.EnumerateFileSystemEntries(_project.Path));
        Assert.DoesNotContain(folders, Directory.Exists);

        static int[] PortsOf(ShopFactory shop) => shop.Services.GetRequiredService<IOptions<EndpointOptions>>().Value is var endpoints
            ? [endpoints.SiloPort, endpoints.GatewayPort, shop.Store.Port]
            : [];
    }

    [Fact, Slow]
    public async Task ADataDirectoryThatIsSet_KeepsTheDataForTheNextFactory()
    {
        foreach (string expected in (string[])["\"tea\":1", "\"tea\":2"])
        {
            await using ShopFactory shop = new(_project.Path, "kept");
            Assert.Contains(expected, await AddTeaAsync(shop), StringComparison.Ordinal);
        }
    }

    private static async Task<string> AddTeaAsync(ShopFactory shop)
    {
        using HttpClient client = shop.CreateClient();
        using HttpResponseMessage response = await client.PostAsync("/carts/ann/items/tea", null);
        return await response.Content.ReadAsStringAsync();
    }

    private sealed class ShopFactory(string root, string? data = null) : WebApplicationFactory<Program>
    {
        public QuorleansOptions Store => Services.GetRequiredService<IOptions<QuorleansOptions>>().Value;

        protected override void ConfigureWebHost(IWebHostBuilder builder)
        {
            builder.UseContentRoot(root).UseSetting("Logging:LogLevel:Default", "Error");
            if (data is not null) builder.UseSetting("Orleans:Quorleans:DataDirectory", data);
        }
    }
}
