using Orleans.Streams;
using Orleans.Streams.Core;

namespace Quorleans.Providers.Tests.Streams;

/// <summary>Produces events and subscribes explicitly. Its key names its <see cref="Inbox"/>.</summary>
[Alias("tests.INoteGrain")]
public interface INoteGrain : IGrainWithStringKey
{
    [Alias("Send")]
    Task Send(string provider, StreamId stream, int first, int count);

    [Alias("Subscribe")]
    Task Subscribe(string provider, StreamId stream, StreamSequenceToken? token = null);

    [Alias("SubscribeAndSend")]
    Task SubscribeAndSend(string provider, StreamId stream, int count);

    [Alias("SubscribeAndWait")]
    Task SubscribeAndWait(string provider, StreamId stream);

    [Alias("Unsubscribe")]
    Task<int> UnsubscribeOne(string provider, StreamId stream);

    [Alias("Deactivate")]
    Task Deactivate();
}

public sealed class NoteGrain : Grain, INoteGrain, IStreamSubscriptionObserver
{
    private IAsyncObserver<Note> Observer => Inbox.Of(this.GetPrimaryKeyString());

    public async Task Send(string provider, StreamId stream, int first, int count)
    {
        for (int i = 0; i < count; i++) await Get(provider, stream).OnNextAsync(Note.Of(first + i));
    }

    public Task Subscribe(string provider, StreamId stream, StreamSequenceToken? token = null) =>
        Get(provider, stream).SubscribeAsync(Observer, token);

    public async Task SubscribeAndSend(string provider, StreamId stream, int count)
    {
        await Subscribe(provider, stream);
        await Send(provider, stream, 0, count);
    }

    public async Task SubscribeAndWait(string provider, StreamId stream)
    {
        await Subscribe(provider, stream);
        await Get(provider, stream).OnNextAsync(Note.Of(0));
        await Inbox.Of(this.GetPrimaryKeyString()).Gate;
    }

    public async Task<int> UnsubscribeOne(string provider, StreamId stream)
    {
        await (await Get(provider, stream).GetAllSubscriptionHandles())[0].UnsubscribeAsync();
        return (await Get(provider, stream).GetAllSubscriptionHandles()).Count;
    }

    public Task Deactivate()
    {
        DeactivateOnIdle();
        return Task.CompletedTask;
    }

    public Task OnSubscribed(IStreamSubscriptionHandleFactory handleFactory) =>
        handleFactory.Create<Note>().ResumeAsync(Observer, Inbox.Of(this.GetPrimaryKeyString()).Stored);

    private IAsyncStream<Note> Get(string provider, StreamId stream) => this.GetStreamProvider(provider).GetStream<Note>(stream);
}

/// <summary>Subscribes implicitly. The stream's key names its <see cref="Inbox"/>.</summary>
[Alias("tests.INoteListenerGrain")]
public interface INoteListenerGrain : IGrainWithStringKey
{
    [Alias("Deactivate")]
    Task Deactivate();
}

[ImplicitStreamSubscription(Namespace)]
public sealed class NoteListenerGrain : Grain, INoteListenerGrain, IStreamSubscriptionObserver
{
    public const string Namespace = "listened";

    private Inbox Inbox => Inbox.Of(this.GetPrimaryKeyString());

    public override Task OnActivateAsync(CancellationToken cancellationToken) =>
        Inbox.RefusesActivation ? throw new InvalidOperationException("The grain cannot start.") : Inbox.Gate;

    public Task Deactivate()
    {
        DeactivateOnIdle();
        return Task.CompletedTask;
    }

    public Task OnSubscribed(IStreamSubscriptionHandleFactory handleFactory) =>
        handleFactory.Create<Note>().ResumeAsync((IAsyncObserver<Note>)Inbox, Inbox.Stored);
}
