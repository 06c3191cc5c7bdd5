using Microsoft.AspNetCore.Mvc.Testing;
using Microsoft.Extensions.DependencyInjection;
using Quorleans.Samples.Shop.Grains;
using Quorleans.Tests.Shared;

namespace Quorleans.Web.Tests;

[Slow]
public sealed class ReservationTests
{
    private const string Route = "/carts/ann/reservations";

    [Fact]
    public async Task Reservation_Lapses_UnlessItWasExtended()
    {
        JumpingClock clock = new(TimeProvider.System);
        await using WebApplicationFactory<Program> factory = new();
        using HttpClient client = factory.WithWebHostBuilder(host => host
            .UseSetting("Shop:ReservationSeconds", "3600")
            .ConfigureServices(services => services.AddSingleton<TimeProvider>(clock)
                .AddKeyedSingleton(KeyedService.AnyKey, TimeProvider.System))).CreateClient();
        foreach (string product in (string[])["tea", "bread", "olives"]) await client.PostAsync($"{Route}/{product}", null);
        await client.DeleteAsync($"{Route}/olives");
        clock.Error = TimeSpan.FromMinutes(30);
        await client.PostAsync($"{Route}/tea", null);
        Assert.Equal(["bread", "tea"], await ListAsync());

        clock.Error = TimeSpan.FromMinutes(60);
        await Eventually.Holds("only the extended one is left", async () => await ListAsync() is ["tea"]);
        clock.Error = TimeSpan.FromMinutes(90);
        await Eventually.Holds("none is left", async () => await ListAsync() is []);

        async Task<List<string>> ListAsync() => [.. (await client.GetFromJsonAsync<Reservation[]>(Route))!.Select(one => one.Product)];
    }
}
