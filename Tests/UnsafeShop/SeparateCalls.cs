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
        }
    }
}
