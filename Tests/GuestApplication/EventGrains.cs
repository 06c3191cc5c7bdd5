using Orleans.Streams;
using Orleans.Streams.Core;
using Quorleans.Clerk;

namespace Quorleans.GuestApplication;

public interface IFollowerGrain : IGrainWithStringKey
{
    Task Subscribe();
}

/// <summary>Adds each event of the stream with its key to a list of marks.</summary>
public abstract class EventGrain(IClerk clerk, string kind) : Grain, IStreamSubscriptionObserver
{
    public const string Provider = "Events", Namespace = "events";

    /// <summary>Whether the grains of this process take no events.</summary>
    public static bool IsPaused { get; set; }

    public Task OnSubscribed(IStreamSubscriptionHandleFactory handleFactory) => handleFactory.Create<int>().ResumeAsync(ReceiveAsync);

    protected Task ReceiveAsync(int number, StreamSequenceToken? token) => IsPaused
        ? new TaskCompletionSource().Task
        : clerk.AppendAsync($"marks/{kind}-{this.GetPrimaryKeyString()}", FormattableString.Invariant($"{number} "));
}

[ImplicitStreamSubscription(Namespace)]
public sealed class HearerGrain(IClerk clerk) : EventGrain(clerk, "implicit"), IGrainWithStringKey;

public sealed class FollowerGrain(IClerk clerk) : EventGrain(clerk, "explicit"), IFollowerGrain
{
    public Task Subscribe() =>
        this.GetStreamProvider(Provider).GetStream<int>(Namespace, this.GetPrimaryKeyString()).SubscribeAsync(ReceiveAsync);
}
