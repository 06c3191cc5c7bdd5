using Orleans.Streams;
using Orleans.Streams.Core;

namespace Quorleans.Growth;

public interface IAuditGrain : IGrainWithStringKey
{
    Task<bool> HasReceivedAsync(int number);
}

/// <summary>Stores the events of some orders. Every tenth order sends one.</summary>
[ImplicitStreamSubscription(Streams)]
public sealed class AuditGrain([PersistentState("audit")] IPersistentState<HashSet<int>> received)
    : Grain, IAuditGrain, IStreamSubscriptionObserver
{
    public const string Streams = "audit";

    public static bool IsAudited(int number) => number % 10 == 0;

    // Fifty grains receive at a time, and each gets 200 events.
    public static string KeyOf(int number) => $"{number / 100_000}-{number % 500}";

    public Task OnSubscribed(IStreamSubscriptionHandleFactory handleFactory) => handleFactory.Create<int>().ResumeAsync(ReceiveAsync);

    public Task<bool> HasReceivedAsync(int number) => Task.FromResult(received.State.Contains(number));

    private Task ReceiveAsync(int number, StreamSequenceToken? token)
    {
        received.State.Add(number);
        return received.WriteStateAsync();
    }
}
