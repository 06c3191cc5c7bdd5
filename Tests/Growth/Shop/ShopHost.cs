using System.Collections.Concurrent;
using System.Security.Cryptography;
using Orleans.Configuration;
using Quorleans.Providers;

namespace Quorleans.Growth;

/// <summary>The application. Each of its routes works on a range of numbers.</summary>
internal static class ShopHost
{
    public const string Command = "shop";
    public const string OutOfMemory = "An allocation has failed.";

    private static readonly GrainIndex<Order, string> ByCustomer = new("customer", "order", "order", static order => [order.Customer]);
    private static readonly ParallelOptions Callers = new() { MaxDegreeOfParallelism = 64 };
    private static readonly ConcurrentQueue<byte[]> Kept = [];

    public static string Program => Path.Combine(AppContext.BaseDirectory, "Quorleans.Growth");

    public static async Task RunAsync(string[] settings)
    {
        // Orleans and the store survive some of these exceptions without a line in the log.
        TextWriter errors = Console.Error;
        int failures = 0;
        AppDomain.CurrentDomain.FirstChanceException += (_, thrown) =>
        {
            if (thrown.Exception is not OutOfMemoryException) return;
            errors.WriteLine(OutOfMemory);
            if (Interlocked.Increment(ref failures) == 1) errors.WriteLine(Environment.StackTrace);
        };

        WebApplicationBuilder builder = WebApplication.CreateBuilder(settings);
        builder.Logging.SetMinimumLevel(LogLevel.Warning).AddFilter("Quorleans", LogLevel.Information);
        builder.Logging.AddSimpleConsole(static console => console.TimestampFormat = "HH:mm:ss.f ");
        builder.UseOrleans(static silo =>
        {
            silo.UseQuorleans().UseQuorleansHeapLimit().AddQuorleansIndex(ByCustomer).AddQuorleansStreams(AuditGrain.Streams);
            long heapBytes = GC.GetGCMemoryInfo().TotalAvailableMemoryBytes;
            silo.Configure<GrainDirectoryOptions>(directory => directory.CacheSize = (int)Math.Min(heapBytes / 10_000, 1_000_000));
        });
        builder.Services.AddAuthorization().AddHealthChecks().AddQuorleans().AddQuorleansMayStop();

        WebApplication app = builder.Build();
        app.MapHealthChecks("/readyz", new() { Predicate = static check => check.Tags.Contains("ready") });
        app.MapHealthChecks("/may-stop", new() { Predicate = static check => check.Tags.Contains("may-stop") });
        app.MapQuorleans().RequireAuthorization(static policy => policy.RequireAssertion(static _ => true));
        app.MapPost("/keep/{mebibytes}", KeepAsync);
        app.MapPost("/place/{first}/{end}", PlaceAsync);
        app.MapPost("/lost-orders/{first}/{end}", FindLostOrdersAsync);
        app.MapPost("/wrong-customers/{orders}/{first}/{end}", FindWrongCustomersAsync);
        app.MapPost("/delivered/{first}/{end}", CheckEventsAsync);
        await app.RunAsync();
    }

    // A restarted process takes its objects back at 20 MiB a second.
    private static async Task KeepAsync(int mebibytes)
    {
        using PeriodicTimer pace = new(TimeSpan.FromMilliseconds(50));
        while (Kept.Count < mebibytes && await pace.WaitForNextTickAsync()) Kept.Enqueue(RandomNumberGenerator.GetBytes(1 << 20));
    }

    private static Task PlaceAsync(int first, int end, IGrainFactory grains) =>
        Parallel.ForAsync(first, end, Callers, async (number, _) => await grains.GetGrain<IOrderGrain>(number).PlaceAsync());

    private static Task<int[]> FindLostOrdersAsync(int first, int end, IGrainFactory grains) =>
        FindWrongAsync(first, end, number => grains.GetGrain<IOrderGrain>(number).IsStoredAsync());

    private static Task<int[]> FindWrongCustomersAsync(int orders, int first, int end, GrainStates states) =>
        FindWrongAsync(first, end, async customer =>
        {
            List<GrainId> found = await states.FindAllAsync(ByCustomer, Order.CustomerOf(customer)).ToListAsync();
            IEnumerable<long> expected = Enumerable.Sequence<long>(customer, orders - 1, Order.Customers);
            return found.Select(static grain => grain.GetIntegerKey()).Order().SequenceEqual(expected);
        });

    private static async Task<IResult> CheckEventsAsync(int first, int end, IGrainFactory grains)
    {
        int[] missing = await FindWrongAsync(first, end, async number =>
            !AuditGrain.IsAudited(number) || await grains.GetGrain<IAuditGrain>(AuditGrain.KeyOf(number)).HasReceivedAsync(number));
        return missing.Length == 0 ? Results.Ok() : Results.NotFound(missing);
    }

    private static async Task<int[]> FindWrongAsync(int first, int end, Func<int, Task<bool>> isRight)
    {
        ConcurrentQueue<int> wrong = [];
        await Parallel.ForAsync(first, end, Callers, async (number, _) =>
        {
            if (!await isRight(number)) wrong.Enqueue(number);
        });
        return [.. wrong.Order()];
    }
}
