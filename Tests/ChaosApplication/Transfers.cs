using Orleans.Streams;
using Orleans.Streams.Core;

namespace Quorleans.ChaosApplication;

public interface IPayerGrain : IGrainWithStringKey
{
    Task Pay(long amount);
}

/// <summary>The first of three grains with one key. Each books an amount, and passes it on in the same write.</summary>
public sealed class PayerGrain([PersistentState(Numbers.StateName)] IPersistentState<Numbers> paid) : Grain, IPayerGrain
{
    public Task Pay(long amount)
    {
        paid.State.Items.Add(amount);
        paid.AddToOutbox(Transfers.To(this, Transfers.Bank), amount);
        return paid.WriteStateAsync();
    }
}

[ImplicitStreamSubscription(Transfers.Bank)]
public sealed class BankGrain([PersistentState(Numbers.StateName)] IPersistentState<Numbers> booked, Plant plant)
    : Grain, IGrainWithStringKey, IStreamSubscriptionObserver
{
    public Task OnSubscribed(IStreamSubscriptionHandleFactory handleFactory) =>
        handleFactory.Create<long>().ResumeWithInboxAsync(booked, amount =>
        {
            booked.State.Items.Add(amount);
            booked.AddToOutbox(Transfers.To(this, Transfers.Payee), amount);
            if (plant.IsOn) booked.AddToOutbox(Transfers.To(this, Transfers.Payee), amount);
            return booked.WriteStateAsync();
        });
}

[ImplicitStreamSubscription(Transfers.Payee)]
public sealed class PayeeGrain([PersistentState(Numbers.StateName)] IPersistentState<Numbers> received)
    : Grain, IGrainWithStringKey, IStreamSubscriptionObserver
{
    public Task OnSubscribed(IStreamSubscriptionHandleFactory handleFactory) =>
        handleFactory.Create<long>().ResumeWithInboxAsync(received, amount =>
        {
            received.State.Items.Add(amount);
            return Task.CompletedTask;
        });
}

internal static class Transfers
{
    public const string Bank = "bank", Payee = "payee";

    public static IAsyncStream<long> To(Grain sender, string receiver) =>
        sender.GetStreamProvider(Events.Provider).GetStream<long>(receiver, sender.GetPrimaryKeyString());

    public static void MapTransfers(this IEndpointRouteBuilder routes) =>
        routes.MapPost("/transfers/{key}/{amount:long}", static (string key, long amount, IGrainFactory grains) =>
            grains.GetGrain<IPayerGrain>(key).Pay(amount));
}
