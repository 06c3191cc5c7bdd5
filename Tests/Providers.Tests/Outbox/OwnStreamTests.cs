using Microsoft.Extensions.DependencyInjection;
using Orleans.Streams;
using Orleans.Streams.Core;
using Quorleans.Tests.Shared;

namespace Quorleans.Providers.Tests.Outbox;

[Collection(nameof(SharedMail))]
[Slow]
public sealed class OwnStreamTests(MailCluster cluster)
{
    private IGrainFactory Grains => cluster.Services.GetRequiredService<IGrainFactory>();

    [Fact]
    public async Task Deadline_ReturnsToItsGrain_WithEachKindOfKey()
    {
        IAlarm[] alarms =
        [
            .. ((long[])[10, 16, -1, long.MinValue]).Select(key => Grains.GetGrain<IIntegerAlarm>(key)),
            .. ((string[])["16", "a+b/ä", "@grain/x\ny"]).Select(key => Grains.GetGrain<ITextAlarm>(key)),
            Grains.GetGrain<IGuidAlarm>(Guid.NewGuid()), Grains.GetGrain<ILeftAlarm>(16), Grains.GetGrain<IRightAlarm>("16"),
            Grains.GetGrain<IGenericAlarm<int>>("a"), Grains.GetGrain<IGenericAlarm<bool>>("a"),
            Grains.GetGrain<ICompoundAlarm>(16, keyExtension: "a"), Grains.GetGrain<ICompoundAlarm>(16, keyExtension: "b"),
        ];
        foreach ((int number, IAlarm alarm) in alarms.Index()) await alarm.Arm(number);
        foreach ((int number, IAlarm alarm) in alarms.Index())
        {
            await Eventually.Holds($"{alarm} rings", async () => await alarm.Read() is not []);
            Assert.Equal(number, Assert.Single(await alarm.Read()));
        }
    }

    [Fact]
    public Task NamespaceWithoutASubscription_IsRefused() => cluster.RunAsync("own", static grain =>
    {
        Exception refusal = Assert.Throws<InvalidOperationException>(() => grain.GetOwnStream<int>(MailCluster.Streams, "typo"));
        Assert.Contains("[ImplicitStreamSubscription(\"typo\")]", refusal.Message);
        return Task.CompletedTask;
    });
}

public interface IAlarm : IGrain
{
    Task Arm(int number);

    Task<int[]> Read();
}

public interface IIntegerAlarm : IAlarm, IGrainWithIntegerKey;

public interface ITextAlarm : IAlarm, IGrainWithStringKey;

public interface ILeftAlarm : IAlarm, IGrainWithIntegerKey;

public interface IRightAlarm : IAlarm, IGrainWithStringKey;

public interface IGuidAlarm : IAlarm, IGrainWithGuidKey;

public interface ICompoundAlarm : IAlarm, IGrainWithIntegerCompoundKey;

public interface IGenericAlarm<T> : IAlarm, IGrainWithStringKey;

public abstract class Alarm(IAtomicState<Purse> rung, string streams) : Grain, IAlarm, IStreamSubscriptionObserver
{
    public Task Arm(int number) =>
        rung.UpdateAsync((_, outbox) => outbox.Add(this.GetOwnStream<int>(MailCluster.Streams, streams), number, DateTimeOffset.UtcNow));

    public Task<int[]> Read() => Task.FromResult(rung.State.Coins.ToArray());

    public Task OnSubscribed(IStreamSubscriptionHandleFactory handleFactory) =>
        rung.ResumeAsync(handleFactory.Create<int>(), static (number, inbox) => inbox.UpdateAsync((state, _) => state.Coins.Add(number)));
}

[ImplicitStreamSubscription("own-integer")]
public sealed class IntegerAlarm([AtomicState("rung")] IAtomicState<Purse> rung) : Alarm(rung, "own-integer"), IIntegerAlarm;

[ImplicitStreamSubscription("own-text")]
public sealed class TextAlarm([AtomicState("rung")] IAtomicState<Purse> rung) : Alarm(rung, "own-text"), ITextAlarm;

[ImplicitStreamSubscription("own-guid")]
public sealed class GuidAlarm([AtomicState("rung")] IAtomicState<Purse> rung) : Alarm(rung, "own-guid"), IGuidAlarm;

[ImplicitStreamSubscription("own-compound")]
public sealed class CompoundAlarm([AtomicState("rung")] IAtomicState<Purse> rung) : Alarm(rung, "own-compound"), ICompoundAlarm;

[ImplicitStreamSubscription("own-generic")]
public sealed class GenericAlarm<T>([AtomicState("rung")] IAtomicState<Purse> rung) : Alarm(rung, "own-generic"), IGenericAlarm<T>;

[ImplicitStreamSubscription("own-shared")]
public sealed class LeftAlarm([AtomicState("rung")] IAtomicState<Purse> rung) : Alarm(rung, "own-shared"), ILeftAlarm;

[ImplicitStreamSubscription("own-shared")]
public sealed class RightAlarm([AtomicState("rung")] IAtomicState<Purse> rung) : Alarm(rung, "own-shared"), IRightAlarm;
