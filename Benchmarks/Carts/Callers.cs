using System.Diagnostics;
using System.Runtime;
using System.Security.Cryptography;
using System.Text;
using Orleans.Storage;
using Quorleans.Clerk;

namespace Quorleans.Benchmarks.Carts;

/// <summary>Calls carts of this process, as the handlers of requests would. Each caller makes one call at a time.</summary>
internal sealed class Callers(IGrainFactory grains, IServiceProvider services)
{
    // A single caller takes these in turn, so its figure does not depend on the group of one key.
    private const int CartsOfSingleCaller = 32;
    private readonly Guid _owner = Guid.NewGuid();
    private readonly int _port = services.GetRequiredService<ILocalSiloDetails>().SiloAddress.Endpoint.Port;
    private long _compiled;

    public Task<Latencies> RunAsync(Load load)
    {
        if (load.Orders > 0) return RunListsAsync(load);
        return load.Visits is null ? CallListedAsync(load) : VisitAsync(load);
    }

    private async Task<Latencies> RunListsAsync(Load load)
    {
        int[] histogram = new int[Latencies.Buckets];
        long start = Stopwatch.GetTimestamp();
        await services.GetRequiredService<OrderLists>().RunAsync(load, histogram);
        return Summarize(start, histogram);
    }

    private async Task<Latencies> VisitAsync(Load load)
    {
        int[] histogram = new int[Latencies.Buckets];
        long start = Stopwatch.GetTimestamp();
        await Task.WhenAll(Enumerable.Range(0, load.Callers).Select(CallAsync));
        return Summarize(start, histogram);

        bool GoesOn(int next) => load.Visits == Visits.Each ? next < load.ColdCarts : Stopwatch.GetElapsedTime(start) < load.Time;

        async Task CallAsync(int caller)
        {
            for (int next = caller; GoesOn(next); next += load.Callers)
            {
                long sent = Stopwatch.GetTimestamp();
                GrainId cart = GrainId.Create("localcart", KeyOf(load, next).ToString("N"));
                if (load.Visits == Visits.Each) await StoreAsync(cart, load.Lines);
                else await grains.GetGrain<ICartGrain>(cart).RunAsync(load.Work, load.Lines);
                Interlocked.Increment(ref histogram[Latencies.BucketOf(Stopwatch.GetElapsedTime(sent))]);
            }
        }
    }

    private Task StoreAsync(GrainId grain, int lines)
    {
        Cart cart = new() { Customer = grain.Key.ToString()!, Changed = DateTime.UtcNow };
        while (cart.Lines.Count < lines) cart.Lines.Add(CartGrain.NewLine());
        return services.GetRequiredService<IGrainStorage>().WriteStateAsync("cart", grain, new GrainState<Cart>(cart));
    }

    private Guid KeyOf(Load load, int next) => load.Visits switch
    {
        Visits.Each => StoredKeyOf(next),
        Visits.Random => StoredKeyOf(Random.Shared.Next(load.ColdCarts)),
        _ => Guid.NewGuid(),
    };

    // The keys look random, and a process finds its own again after a restart.
    private Guid StoredKeyOf(int number) => new(SHA256.HashData(BitConverter.GetBytes(((long)_port << 32) + number)).AsSpan(0, 16));

    private Latencies Summarize(long start, int[] histogram)
    {
        long before = _compiled;
        _compiled = JitInfo.GetCompiledMethodCount();
        return new Latencies(Stopwatch.GetElapsedTime(start).TotalSeconds, histogram, _compiled - before);
    }

    private async Task<Latencies> CallListedAsync(Load load)
    {
        int count = load.ColdCarts > 0 ? load.ColdCarts : load.Callers == 1 ? CartsOfSingleCaller : load.Callers;
        string type = (load.IsOrdinary ? typeof(OrderGrain) : load.IsBesideLeader ? typeof(LeaderCartGrain) : typeof(LocalCartGrain))
            .FullName!;
        // An active grain stays when its shard moves, so each load with the placement has new carts.
        Guid owner = load.IsBesideLeader ? Guid.NewGuid() : _owner;
        string kind = load.ColdCarts > 0 ? "cold" : load.Work == Work.ReplaceLines ? "replaced" : "cart";
        List<ICartGrain> carts = [];
        for (int i = 0; i < count; i++)
        {
            ICartGrain cart = grains.GetGrain<ICartGrain>(FormattableString.Invariant($"{owner}-{kind}{load.Lines}-{i}"), type);
            // This call also activates the cart, which is not measured.
            if (load.ColdCarts == 0 && await cart.GetProcessAsync() != Environment.ProcessId && load.IsBesideLeader) continue;
            if (load.Work == Work.Read) await cart.RunAsync(Work.Write, load.Lines);
            carts.Add(cart);
        }

        int[] histogram = new int[Latencies.Buckets];
        long start = Stopwatch.GetTimestamp();
        await Task.WhenAll(Enumerable.Range(0, Math.Min(load.Callers, carts.Count)).Select(CallAsync));
        return Summarize(start, histogram);

        bool GoesOn(int next) => load.ColdCarts > 0 ? next < carts.Count : Stopwatch.GetElapsedTime(start) < load.Time;

        async Task CallAsync(int caller)
        {
            Func<Task>? transfer = load.Work == Work.Transfer ? TransferOf(caller) : null;
            for (int next = caller; GoesOn(next); next += load.Callers)
            {
                long sent = Stopwatch.GetTimestamp();
                await (transfer?.Invoke() ?? carts[next % carts.Count].RunAsync(load.Work, load.Lines));
                Interlocked.Increment(ref histogram[Latencies.BucketOf(Stopwatch.GetElapsedTime(sent))]);
            }
        }
    }

    private Func<Task> TransferOf(int caller)
    {
        IClerk clerk = services.GetRequiredService<IClerk>();
        byte[][] keys =
        [
            .. Enumerable.Range(0, 100).Select(i => Encoding.UTF8.GetBytes(FormattableString.Invariant($"{_owner}-{caller}-{i}")))
                .DistinctBy(key => clerk.Shards.Of(key)).Take(2),
        ];
        return () => clerk.TransactAsync(Txn.Of(Do.Increment(keys[0], -1), Do.Increment(keys[1], 1)));
    }
}
