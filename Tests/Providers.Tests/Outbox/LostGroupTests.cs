using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Options;
using Microsoft.Extensions.Time.Testing;
using Orleans.Configuration;
using Quorleans.Clerk;
using Quorleans.KeyValue;
using Quorleans.Providers.Reminders;
using Quorleans.Providers.Tests.Reminders;
using Quorleans.Tests.Shared;

namespace Quorleans.Providers.Tests.Outbox;

[Slow]
public sealed class LostGroupTests
{
    [Fact]
    public async Task GroupWithoutAMajority_HoldsUpNoEventOrReminderOfOthers()
    {
        await using RunningCluster running = new(static options => options with
        {
            ConfigureSilo = static (_, silo) => silo.AddQuorleansGrainStorageAsDefault().AddQuorleansGrainStorage("PubSubStore")
                .AddQuorleansStreams(MailCluster.Streams, static streams => streams.Queues = 1, static orleans =>
                    orleans.ConfigureStreamPubSub(Orleans.Streams.StreamPubSubType.ImplicitOnly)),
        });
        await running.Cluster.StartAsync();
        IClerk clerk = running.Services.GetRequiredService<IClerk>().ForSystemKeys();
        IGrainFactory grains = running.Services.GetRequiredService<IGrainFactory>();
        string service = running.Services.GetRequiredService<IOptions<ClusterOptions>>().Value.ServiceId;
        ITextAlarm alarm = grains.GetGrain<ITextAlarm>("a");
        await alarm.Arm(1);
        await Eventually.Holds("the first event arrives", async () => await alarm.Read() is [1]);
        FakeTimeProvider time = new();
        QuorleansReminderTable reminders = new(clerk, new ReminderKeys(service, ""), time, NullLogger<QuorleansReminderTable>.Instance);
        await reminders.UpsertRow(ReminderRules.NewReminder("kept", alarm.GetGrainId()));

        // The new group keeps only the shards without keys.
        IShardController controller = running.Services.GetRequiredService<IShardController>();
        HashSet<ShardId> used = await clerk.ScanAllAsync(new ScanRequest { Prefix = "$"u8.ToArray() })
            .Select(item => clerk.Shards.Of(item.Key.Span)).ToHashSetAsync();
        await controller.JoinAsync([new JoiningGroup(2, ["n3"])]);
        foreach (ShardId shard in used) await controller.MoveAsync(shard, 1);
        await Eventually.Holds("the shards have moved", async () =>
            (await controller.GetMapAsync()).Shards.All(static shard => !shard.IsMoving && shard.Owner == shard.Target));
        await running.Cluster.StopNodeAsync("n3");

        await alarm.Arm(2);
        Task<ReminderTableData> rows = reminders.ReadRows(0, 0);
        time.Advance(TimeSpan.FromMinutes(1));
        await Eventually.Holds("the second event arrives", async () => await alarm.Read() is [1, 2]);
        await Poll.UntilAsync(() =>
        {
            time.Advance(TimeSpan.FromSeconds(1));
            return Task.FromResult(rows.IsCompleted);
        }, TimeSpan.FromSeconds(1), Eventually.Timeout);
        Assert.Single((await rows).Reminders);
    }
}
