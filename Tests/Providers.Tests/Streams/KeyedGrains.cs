using Orleans.Streams;
using Orleans.Streams.Core;

namespace Quorleans.Providers.Tests.Streams;

/// <summary>One implicit subscriber for each key type, all of one namespace. The grain type and the stream name the inbox.</summary>
public abstract class KeyedGrain : Grain, IStreamSubscriptionObserver
{
    public const string Namespace = "keyed";

    public static Inbox InboxOf(string grainType, string provider, StreamId stream) =>
        Inbox.Of($"{grainType}/{provider}/{Convert.ToHexString(stream.Key.Span)}");

    public Task OnSubscribed(IStreamSubscriptionHandleFactory handleFactory) => handleFactory.Create<Note>().ResumeAsync(
        (IAsyncObserver<Note>)InboxOf(this.GetGrainId().Type.ToString()!, handleFactory.ProviderName, handleFactory.StreamId));
}

[ImplicitStreamSubscription(Namespace), GrainType("by-string")]
public sealed class StringKeyGrain : KeyedGrain, IGrainWithStringKey;

[ImplicitStreamSubscription(Namespace), GrainType("by-guid")]
public sealed class GuidKeyGrain : KeyedGrain, IGrainWithGuidKey;

[ImplicitStreamSubscription(Namespace), GrainType("by-guid-compound")]
public sealed class GuidCompoundKeyGrain : KeyedGrain, IGrainWithGuidCompoundKey;

[ImplicitStreamSubscription(Namespace), GrainType("by-integer")]
public sealed class IntegerKeyGrain : KeyedGrain, IGrainWithIntegerKey;

[ImplicitStreamSubscription(Namespace), GrainType("by-integer-compound")]
public sealed class IntegerCompoundKeyGrain : KeyedGrain, IGrainWithIntegerCompoundKey;
