using Orleans.Streams;
using Quorleans.Samples.Shop.Grains;

[assembly: HostingStartup(typeof(SeparateCalls.Startup))]

namespace Quorleans.Samples.Shop.Grains;

/// <summary>Hides the package's methods from the Shop's grains: each call writes its state first, and then sends its events.</summary>
internal static class SeparateCalls
{
    private static readonly AsyncLocal<List<Func<Task>>> Sends = new();

    public static void AddToOutbox<TState, T>(this IPersistentState<TState> _, IAsyncStream<T> stream, T item) =>
        Sends.Value!.Add(() => stream.OnNextAsync(item));

    public static Task ResumeWithInboxAsync<TState, T>(
        this StreamSubscriptionHandle<T> handle, IPersistentState<TState> _, Func<T, Task> handler) =>
        handle.ResumeAsync((item, _) => handler(item));

    internal sealed class Startup : IHostingStartup, IIncomingGrainCallFilter
    {
        public void Configure(IWebHostBuilder builder) =>
            builder.ConfigureServices(services => services.AddSingleton<IIncomingGrainCallFilter>(this));

        public async Task Invoke(IIncomingGrainCallContext context)
        {
            List<Func<Task>> sends = Sends.Value = [];
            await context.Invoke();
            foreach (Func<Task> send in sends) await send();

            // The first order stops between its shipment and the response, where the test kills the process.
            string root = context.TargetContext.ActivationServices.GetRequiredService<IHostEnvironment>().ContentRootPath;
            if (context.Grain is not WarehouseGrain || sends.Count == 0 || File.Exists(Path.Combine(root, "shipped"))) return;
            await File.WriteAllTextAsync(Path.Combine(root, "shipped"), "");
            Console.WriteLine("The warehouse waits for its end.");
            await new TaskCompletionSource().Task;
        }
    }
}
