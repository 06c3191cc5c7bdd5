using Microsoft.Extensions.DependencyInjection;
using Orleans.Storage;
using Silo = Quorleans.Tests.Shared.Clusters.ApplicationSilos.Silo;

namespace Quorleans.Hosting.Tests;

[Slow]
public sealed class ServiceIdTests
{
    [Fact]
    public async Task Silo_Warns_OnlyIfAllStatesAreOfAnotherService()
    {
        await using ApplicationSilos silos = new();
        await RunAsync("shop/eu", writes: true);
        await RunAsync("shop/eu", writes: false);
        Assert.Equal(0, silos.CountInLog("no grain states"));
        await RunAsync("shop", writes: true, "no grain states for the ServiceId 'shop', but has some for 'shop/eu'");
        await RunAsync("shop", writes: false);
        Assert.Equal(1, silos.CountInLog("no grain states"));

        async Task RunAsync(string service, bool writes, string? warning = null)
        {
            silos.ServiceId = service;
            Silo silo = await silos.Begin("a").StartedAsync();
            IGrainStorage storage = silo.Services.GetRequiredService<IGrainStorage>();
            (GrainId cart, GrainState<string> state) = (GrainId.Create("cart", "ada"), new GrainState<string>("tea"));
            await storage.ReadStateAsync("state", cart, new GrainState<List<string>>());
            // The check runs in the background, and a state of the own service that overtakes its scan silences it.
            if (warning is not null) await silos.LogsAsync(warning);
            if (writes) await storage.WriteStateAsync("state", GrainId.Create("cart", "bob"), state);
            await silo.StopAsync();
        }
    }
}
