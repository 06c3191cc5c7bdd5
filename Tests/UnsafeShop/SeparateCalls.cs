using System.Reflection;
using Orleans.Streams;
using Quorleans.Providers;
using Quorleans.Samples.Shop.Grains;

[assembly: HostingStartup(typeof(SeparateCalls))]

namespace Quorleans.Samples.Shop.Grains;

/// <summary>Gives the Shop's grains states that write first, then send their events, and have no inbox.</summary>
internal sealed class SeparateCalls : IHostingStartup, IAttributeToFactoryMapper<AtomicStateAttribute>
{
    public void Configure(IWebHostBuilder builder) =>
        builder.ConfigureServices(services => services.AddSingleton<IAttributeToFactoryMapper<AtomicStateAttribute>>(this));

    public Factory<IGrainContext, object> GetFactory(ParameterInfo parameter, AtomicStateAttribute metadata) => grain =>
        Activator.CreateInstance(typeof(UnsafeState<>).MakeGenericType(parameter.ParameterType.GenericTypeArguments), grain, metadata)!;

    private sealed class UnsafeState<TState>(IGrainContext grain, AtomicStateAttribute name) : IAtomicState<TState>, IOutbox
    {
        private readonly IPersistentState<TState> _state = new PersistentStateFactory().Create<TState>(grain, name);
        private readonly Queue<Func<Task>> _sends = [];

        public TState State => _state.State;

        public bool RecordExists => _state.RecordExists;

        public Task RefreshAsync(CancellationToken cancellationToken) => _state.ReadStateAsync(cancellationToken);

        public void Add<T>(IAsyncStream<T> stream, T item) => _sends.Enqueue(() => stream.OnNextAsync(item));

        public async Task ReplaceAsync(Func<TState, IOutbox, TState> replace, CancellationToken cancellationToken)
        {
            _sends.Clear();
            _state.State = replace(State, this);
            await _state.WriteStateAsync(cancellationToken);
            while (_sends.TryDequeue(out Func<Task>? send)) await send();

            // The first order stops between its shipment and the response, where the test kills the process.
            string shipped = Path.Combine(grain.ActivationServices.GetRequiredService<IHostEnvironment>().ContentRootPath, "shipped");
            if (grain.GrainInstance is not WarehouseGrain || File.Exists(shipped)) return;
            await File.WriteAllTextAsync(shipped, "", cancellationToken);
            Console.WriteLine("The warehouse waits for its end.");
            await new TaskCompletionSource().Task;
        }

        public Task ClearAsync(Action<TState, IOutbox>? before, CancellationToken cancellationToken) => throw new NotSupportedException();

        public Task<StreamSubscriptionHandle<T>> ResumeAsync<T>(
            StreamSubscriptionHandle<T> handle, Func<T, IStateUpdater<TState>, Task> handler, StreamSequenceToken? token) =>
            handle.ResumeAsync((item, _) => handler(item, this));

        public Task<StreamSubscriptionHandle<T>> SubscribeAsync<T>(
            IAsyncStream<T> stream, Func<T, IStateUpdater<TState>, Task> handler, StreamSequenceToken? token) =>
            stream.SubscribeAsync((item, _) => handler(item, this));
    }
}
