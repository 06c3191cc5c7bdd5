using System.Diagnostics;
using System.Text;
using Orleans.Placement;
using Quorleans.Clerk;

namespace Quorleans.Benchmarks.Carts;

/// <summary>The routes of <c>Benchmarks -- scale</c>. Its callers use carts and keys of the whole cluster.</summary>
internal static class ScaleRoutes
{
    private const int KeysOfCaller = 8, ValueBytes = 256, Lines = 5;

    public static void MapScale(this WebApplication app)
    {
        Counters counters = new();
        app.Lifetime.ApplicationStopped.Register(counters.Dispose);
        app.MapGet("/counts", counters.Read);
        app.MapPost("/scale", (ScaleLoad load) => RunAsync(load, app.Services));
        if (app.Configuration["Redis"] is null) app.MapQuorleans().RequireAuthorization(static all => all.RequireAssertion(_ => true));
    }

    private static async Task<Latencies> RunAsync(ScaleLoad load, IServiceProvider services)
    {
        int[] histogram = new int[Latencies.Buckets];
        long start = Stopwatch.GetTimestamp();
        await Task.WhenAll(Enumerable.Range(0, load.Callers).Select(CallAsync));
        return new Latencies(Stopwatch.GetElapsedTime(start).TotalSeconds, histogram, Compiled: 0);

        async Task CallAsync(int caller)
        {
            Func<Task>[] calls = [.. Enumerable.Range(caller * KeysOfCaller, KeysOfCaller).Select(key => CallOf(load, key, services))];
            for (int next = 0; load.Time == TimeSpan.Zero ? next < calls.Length : Stopwatch.GetElapsedTime(start) < load.Time; next++)
            {
                long sent = Stopwatch.GetTimestamp();
                await calls[next % calls.Length]();
                Interlocked.Increment(ref histogram[Latencies.BucketOf(Stopwatch.GetElapsedTime(sent))]);
            }
        }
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
