using Orleans.Streams;
using Orleans.Streams.Core;
using Quorleans.Providers;

namespace Quorleans.Testing.Tests;

[GenerateSerializer]
public sealed class Money
{
    [Id(0)] public int Total { get; set; }

    [Id(1)] public HashSet<string> Payments { get; set; } = [];
}

public interface IAccount : IGrainWithStringKey
{
    Task<int> Add(int amount);

    Task AddWhenDeactivated(int amount);

    Task PayCarelessly(int amount);

    Task PayCarefully(string payment, int amount);

    Task Clear();

    Task<int> ReadStored();

    Task<SiloAddress> Locate();
}

public sealed class Account([PersistentState("money")] IPersistentState<Money> money) : Grain, IAccount
{
    private int _unsaved;

    public async Task<int> Add(int amount)
    {
        money.State.Total += amount;
        await money.WriteStateAsync();
        return money.State.Total;
    }

    public Task AddWhenDeactivated(int amount) => Task.FromResult(_unsaved = amount);

    // The mistake: it takes every failed write for one that did not happen.
    public Task PayCarelessly(int amount) => RepeatOnceAsync(() => Add(amount));

    public Task PayCarefully(string payment, int amount) =>
        RepeatOnceAsync(() => money.State.Payments.Add(payment) ? Add(amount) : Task.CompletedTask);

    public Task Clear() => money.ClearStateAsync();

    public async Task<int> ReadStored()
    {
        await money.ReadStateAsync();
        return money.State.Total;
    }

    public Task<SiloAddress> Locate() => Task.FromResult(GrainContext.Address.SiloAddress!);

    public override Task OnDeactivateAsync(DeactivationReason reason, CancellationToken cancellationToken) =>
        _unsaved == 0 ? Task.CompletedTask : Add(_unsaved);

    private async Task RepeatOnceAsync(Func<Task> change)
    {
        try
        {
            await change();
        }
        catch (QuorleansStorageException)
        {
            await money.ReadStateAsync();
            await change();
        }
    }
}

public interface IOrder : IGrainWithIntegerKey
{
    Task Pay(string till, int amount);
}

public sealed class Order([AtomicState("paid")] IAtomicState<Money> paid) : Grain, IOrder
{
    public Task Pay(string till, int amount) => paid.UpdateAsync((state, outbox) =>
    {
        state.Total += amount;
        outbox.Add(this.GetStreamProvider("shop").GetStream<int>("payments", till), amount);
    });
}

public interface ITill : IGrainWithStringKey
{
    Task<int> Total();
}

[ImplicitStreamSubscription("payments")]
public sealed class Till([AtomicState("till")] IAtomicState<Money> till) : Grain, ITill, IStreamSubscriptionObserver
{
    public Task<int> Total() => Task.FromResult(till.State.Total);

    public Task OnSubscribed(IStreamSubscriptionHandleFactory handleFactory) =>
        till.ResumeAsync(handleFactory.Create<int>(), (amount, inbox) => inbox.UpdateAsync((state, _) => state.Total += amount));
}
