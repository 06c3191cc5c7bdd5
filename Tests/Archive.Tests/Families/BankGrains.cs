using Orleans.Streams;
using Orleans.Streams.Core;
using Quorleans.Clerk;
using Quorleans.Providers;

namespace Quorleans.Archive.Tests.Families;

[GenerateSerializer]
public sealed class Money
{
    [Id(0)]
    public int Total { get; set; }
}

public interface IMoneyGrain : IGrainWithStringKey
{
    Task<int> ReadAsync();

    Task PayAsync(string provider, string till, int amount);

    Task PromiseAsync(string till, int amount, DateTimeOffset at);

    Task ClearAsync();
}

public abstract class MoneyGrain(IAtomicState<Money> money) : Grain, IMoneyGrain, IStreamSubscriptionObserver
{
    public const string Payments = "payments";

    public Task<int> ReadAsync() => Task.FromResult(money.State.Total);

    public Task PayAsync(string provider, string till, int amount) => money.UpdateAsync((state, outbox) =>
    {
        state.Total -= amount;
        outbox.Add(this.GetStreamProvider(provider).GetStream<int>(Payments, till), amount);
    });

    public Task PromiseAsync(string till, int amount, DateTimeOffset at) => money.UpdateAsync((_, outbox) =>
        outbox.Add(this.GetStreamProvider(Bank.Streams).GetStream<int>(Payments, till), amount, at));

    public Task ClearAsync() => money.ClearAsync();

    public Task OnSubscribed(IStreamSubscriptionHandleFactory handleFactory) =>
        money.ResumeAsync(handleFactory.Create<int>(), static (amount, inbox) =>
            amount == 0 ? Task.CompletedTask : inbox.UpdateAsync((state, _) => state.Total += amount));
}

public sealed class PayerGrain([AtomicState("money")] IAtomicState<Money> money) : MoneyGrain(money);

[ImplicitStreamSubscription(Payments)]
public sealed class TillGrain([AtomicState("money")] IAtomicState<Money> money) : MoneyGrain(money);

/// <summary>A subscriber without a state, which the catalog of classes does not know.</summary>
[ImplicitStreamSubscription(Mails)]
public sealed class MailerGrain(IClerk clerk) : Grain, IGrainWithStringKey, IStreamSubscriptionObserver
{
    public const string Mails = "mails";

    public Task OnSubscribed(IStreamSubscriptionHandleFactory handleFactory) =>
        handleFactory.Create<string>().ResumeAsync((string text, StreamSequenceToken? _) => clerk.PutAsync("mailed", text));
}
