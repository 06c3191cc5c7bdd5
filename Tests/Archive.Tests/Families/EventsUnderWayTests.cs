using Quorleans.Providers.Outbox;
using Quorleans.Providers.Streams.Queues;
using Quorleans.Tests.Shared;

namespace Quorleans.Archive.Tests.Families;

/// <summary>One worker with an archive.</summary>
public sealed class RunningBank : IAsyncLifetime
{
    private readonly TestDirectory _folder = TestDirectory.OnDisk();

    public RunningBank() => Bank = new(_folder.Path, "bank") { HasArchive = true };

    internal Bank Bank { get; }

    public async ValueTask InitializeAsync() => await Bank.StartAsync(0, SiloKind.Worker);

    public async ValueTask DisposeAsync()
    {
        await Bank.DisposeAsync();
        _folder.Dispose();
    }
}

/// <summary>Restores a till to a time at which payments were under way. Each payment has its own digit in the till's total.</summary>
[Slow]
public sealed class EventsUnderWayTests(RunningBank running) : IClassFixture<RunningBank>
{
    private readonly Bank _bank = running.Bank;
    private readonly string _key = $"k{Guid.NewGuid():N}";
    private string _provider = Bank.Streams;

    private QueueOutbox Queue => _bank.QueueOf(_provider);

    private IMoneyGrain Till => _bank.Money($"till/{_key}");

    [Fact]
    public async Task Events_TakeEffectOnce_AlsoAfterAnUndoAndRepetitions()
    {
        await SendAndHoldAsync();
        string restore = $"archive restore --at {await _bank.App.AwaitPointAsync()} --type till";
        await _bank.RunAsync(restore, 0, "nothing differs");
        await ContinueAsync();

        await _bank.RunAsync(restore, 1, "warning: the restored states lack 4 events");
        await _bank.RunAsync("streams failed", 0, "no events");
        Printed first = await _bank.RunAsync($"{restore} --yes --json", 0, "\"events\":4");
        Assert.Equal(1, await Till.ReadAsync());
        (await ArchivedApplication.UndoAsync(first)).Expect(0, "3 removed");
        await ResendAsync(events: 0, total: 11_211);

        await _bank.RunAsync($"{restore} --yes", 0, "4 events to resend");
        await _bank.RunAsync($"{restore} --yes", 0, "nothing differs");
        string withLetters = await _bank.App.AwaitPointAsync();

        // The resent events still wait during this repetition.
        await _bank.Store.PutAsync(Queue.Keys.State, QueueHead.Restoring);
        await _bank.RunAsync("streams resend --all", 0, "4 events");
        await _bank.RunAsync($"{restore} --yes", 0, "nothing differs");
        await _bank.Store.PutAsync(Queue.Keys.State, QueueHead.Open);
        await ResendAsync(events: 0, total: 1211);

        await _bank.RunAsync($"archive restore --at {withLetters} --type till --yes");
        await ResendAsync(events: 4, total: 1211);
    }

    [Fact]
    public async Task Events_ThatQueueAndInboxHaveForgotten_AreFoundInTheArchive_AlsoForADeletedState()
    {
        _provider = Bank.BriefStreams;
        await SendAndHoldAsync();
        await Till.ClearAsync();
        string point = await _bank.App.AwaitPointAsync();
        await ContinueAsync();
        await Till.ClearAsync();
        await Eventually.Holds("the queue is empty", async () => await Queue.Log.ReadAsync(0, long.MaxValue - 1, 1, default) is []);
        await new InboxSweeper(_bank.Store, TimeProvider.System).SweepAsync(default);
        await _bank.App.AwaitPointAsync();

        await _bank.RunAsync($"archive restore --at {point} --type till --yes");
        await ResendAsync(events: 4, total: 1210);
    }

    [Fact]
    public async Task GrainOfABackup_GetsItsEventsToo()
    {
        string file = $"{_bank.App.Data}.qbackup";
        await SendAndHoldAsync();
        await _bank.RunAsync($"backup {file}");
        await ContinueAsync();

        await _bank.RunAsync($"restore {file} --grain till/{_key} --overwrite", 0, "lack 4 events");
        await ResendAsync(events: 4, total: 1211);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task TimedEvent_ThatWasHandledSince_IsKept_AndALaterOneStillWaits(bool usesBackup)
    {
        string file = $"{_bank.App.Data}.{_key}.qbackup";
        await PayAsync(1);
        await Till.PromiseAsync(_key, 10, DateTimeOffset.UtcNow.AddHours(1));
        await Till.PromiseAsync(_key, 100, DateTimeOffset.UtcNow.AddHours(2));
        await _bank.DrainAsync(_provider);
        await _bank.RunAsync("streams", 0, "Timed");
        await _bank.RunAsync("streams --json", 0, "\"timed\":2,\"lateMs\":0");
        if (usesBackup) await _bank.RunAsync($"backup {file}");
        string restore = usesBackup ? $"restore {file} --overwrite" : $"archive restore --at {await _bank.App.AwaitPointAsync()} --yes";
        await _bank.AwaitPromiseAsync(_key, TimeSpan.FromHours(1));

        Printed restored = await _bank.RunAsync($"{restore} --grain till/{_key}", 0, "lack 1 event");
        Assert.DoesNotContain("cannot be traced", restored.Error);
        await ResendAsync(events: 1, total: 11);
        await _bank.AwaitPromiseAsync(_key, TimeSpan.FromHours(2));
        Assert.Equal(111, await Till.ReadAsync());
    }

    [Fact]
    public async Task TimedEvent_WhoseHandlerMadeNoUpdate_IsKeptToo()
    {
        await Till.PromiseAsync(_key, 0, DateTimeOffset.UtcNow.AddHours(1));
        await _bank.RunAsync($"grains export {_bank.App.Data}.{_key}.jsonl", 0, "timed event");
        string point = await _bank.App.AwaitPointAsync();

        // The first event changes nothing, so a later one shows that it has arrived.
        await Till.PromiseAsync(_key, 1, DateTimeOffset.UtcNow.AddHours(2));
        await _bank.AwaitPromiseAsync(_key, TimeSpan.FromHours(2));

        await _bank.RunAsync($"archive restore --at {point} --yes --grain till/{_key}", 0, "lack 1 event");
        await ResendAsync(events: 1, total: 0);
    }

    [Fact]
    public async Task Drop_CountsTheWaitingEvents_AndDeletesThemOnlyIfAsked()
    {
        await Till.PromiseAsync(_key, 5, DateTimeOffset.UtcNow.AddYears(1));
        await _bank.RunAsync($"streams drop {_provider}", 3, "would delete 1 event");
        await _bank.RunAsync($"streams drop {_provider} --yes", 1, "may be in use");
        await _bank.RunAsync($"streams drop {_provider} --yes --force", 0, "1 event deleted");
        await _bank.RunAsync($"streams drop {_provider}", 0, "0 events");
    }

    private Task PayAsync(int amount) => _bank.Money($"payer/{_key}").PayAsync(_provider, _key, amount);

    // One payment is handled, but the queue's position lags behind it. A batch waits in the queue, and two equal payments in an outbox.
    private async Task SendAndHoldAsync()
    {
        QueuePosition before = (await Queue.Log.ReadPositionsAsync(default)).Delivered;
        await PayAsync(1);
        await _bank.DrainAsync(_provider);
        await _bank.Store.PutAsync(Queue.Keys.State, QueueHead.Restoring);
        await _bank.Store.PutAsync(Queue.Keys.Delivered, before.Encode());
        await _bank.Stream<int>(_provider, MoneyGrain.Payments, _key).OnNextBatchAsync([10, 1000]);
        await PayAsync(100);
        await PayAsync(100);
        Assert.Equal(2, (await Queue.ReadBacklogAsync([], default)).Events);
    }

    private async Task ContinueAsync()
    {
        await _bank.Store.PutAsync(Queue.Keys.State, QueueHead.Open);
        await PayAsync(10_000);
        await _bank.DrainAsync(_provider);
    }

    private async Task ResendAsync(int events, int total)
    {
        await _bank.RunAsync("streams resend --all", 0, $"ok, {events} events");
        await _bank.DrainAsync(_provider);
        Assert.Equal(total, await Till.ReadAsync());
    }
}
