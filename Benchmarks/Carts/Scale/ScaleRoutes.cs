using System.Text;
using Orleans.Placement;
using Quorleans.Clerk;

namespace Quorleans.Benchmarks.Carts;

/// <summary>The routes of <c>Benchmarks -- scale</c>. Its callers use carts and keys of the whole cluster.</summary>
internal static class ScaleRoutes
{
    private const int ValueBytes = 256, Lines = 5, RehearsedKeys = 24;
    private static readonly TimeSpan TimeToFindLeaders = TimeSpan.FromSeconds(3);

    public static void MapScale(this WebApplication app)
    {
        Counters counters = new();
        app.Lifetime.ApplicationStopped.Register(counters.Dispose);
        app.MapGet("/counts", counters.Read);
        app.MapPost("/scale", (ScaleLoad load) => RunAsync(load, app.Services));
        app.MapGet("/deliveries", static (Events events) => events.TakeLatencies());
        if (app.Configuration["Redis"] is null) app.MapQuorleans().RequireAuthorization(static all => all.RequireAssertion(_ => true));
    }

    private static async Task<Latencies> RunAsync(ScaleLoad load, IServiceProvider services)
    {
        // A silo asks for the leaders when it places its first grain. Until the answer arrives, it places grains anywhere.
        if (load is { Subject: Subject.DefaultCarts, IsFirst: true })
        {
            await CallOf(load, ScaleLoad.Keys, services)();
            await Task.Delay(TimeToFindLeaders);
        }

        IEnumerable<int> keys = load.IsRehearsal ? Enumerable.Range(-RehearsedKeys, RehearsedKeys) : Enumerable.Range(0, ScaleLoad.Keys);
        Func<Task>[] calls = [.. keys.Select(key => CallOf(load, key, services))];
        return await new ScaleRun(load, calls).RunAsync();
    }

    private static Func<Task> CallOf(ScaleLoad load, int number, IServiceProvider services)
    {
        string name = FormattableString.Invariant($"{load.Subject}-{Environment.ProcessId}-{number}");
        if (load.Subject != Subject.Keys)
        {
            GrainId id = GrainId.Create(load.Subject == Subject.RandomCarts ? "randomcart" : "defaultcart", name);
            ICartGrain cart = services.GetRequiredService<IGrainFactory>().GetGrain<ICartGrain>(id);
            return () => cart.RunAsync(load.Work, Lines);
        }

        IClerk clerk = services.GetRequiredService<IClerk>();
        byte[] key = Encoding.UTF8.GetBytes(name);
        byte[] value = new byte[ValueBytes];
        Random.Shared.NextBytes(value);
        return load.Work == Work.Read ? () => clerk.GetAsync(key) : () => clerk.PutAsync(key, value);
    }
}

[RandomPlacement]
public sealed class RandomCartGrain([PersistentState("cart")] IPersistentState<Cart> cart) : CartGrain(cart);

public sealed class DefaultCartGrain([PersistentState("cart")] IPersistentState<Cart> cart) : CartGrain(cart);
