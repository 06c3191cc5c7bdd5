using Orleans.Streams;
using Orleans.Streams.Core;

namespace Quorleans.Client.Tests;

public interface IOutboxGrain : IGrainWithStringKey
{
    Task Send(int first, int count);

    Task<int[]> Get();

    /// <summary>Makes the handler fail on a number, after it has changed the state.</summary>
    Task FailOn(int? number);

    /// <summary>The calls of the handler in this activation.</summary>
    Task<int> CountCalls();
}

/// <summary>Sends numbers to itself, each with a write of its own, and stores those that arrive.</summary>
[ImplicitStreamSubscription("own")]
public sealed class OutboxGrain([PersistentState("received")] IPersistentState<List<int>> received)
    : Grain, IOutboxGrain, IStreamSubscriptionObserver
{
    private int? _failing;
    private int _calls;

    public Task FailOn(int? number) => Task.FromResult(_failing = number);

    public Task<int> CountCalls() => Task.FromResult(_calls);

    public async Task Send(int first, int count)
    {
        foreach (int number in Enumerable.Range(first, count))
        {
            received.AddToOutbox(this.GetStreamProvider("orders").GetStream<int>("own", this.GetPrimaryKeyString()), number);
            await received.WriteStateAsync();
        }
    }

    public Task<int[]> Get() => Task.FromResult(received.State.ToArray());

    public Task OnSubscribed(IStreamSubscriptionHandleFactory handleFactory) =>
        handleFactory.Create<int>().ResumeWithInboxAsync(received, number =>
        {
            received.State.Add(number);
            _calls++;
            return number == _failing ? throw new InvalidDataException("No such product.") : Task.CompletedTask;
        });
}
