using System.Security.Cryptography;
using System.Text;
using Orleans.Storage;
using Quorleans.Clerk;
using Quorleans.KeyValue;
using Quorleans.Providers.Storage;
using Quorleans.Providers.Tests.Clusters;
using Quorleans.Tests.Shared;

namespace Quorleans.Providers.Tests.Storage;

/// <summary>States that do not fit into one value of the store.</summary>
[Slow]
public sealed class LargeStateTests(ThreeNodes cluster) : IClassFixture<ThreeNodes>
{
    // Small values, so that small states have many parts.
    private static readonly KeyValueLimits Small = KeyValueLimits.Default with { MaxValueBytes = 256 };
    private readonly StateKey _key = new StateKeys("service", "").Of(StorageCalls.NewGrain(), "large");
    private readonly object _holder = new();
    private readonly StateStore _store = new(cluster.Clerk, Small, maxStateBytes: 1 << 20);

    [Theory]
    [InlineData(700_000)]
    [InlineData(800_000)]
    [InlineData(16 << 20)]
    public async Task State_OfManyBytes_IsReadAsWritten(int bytes)
    {
        IGrainStorage storage = cluster.Services.Storage(ProviderCluster.Keeping);
        GrainId grain = StorageCalls.NewGrain();
        GrainState<Cart> state = new() { State = new Cart { Picture = RandomNumberGenerator.GetBytes(bytes) } };
        await storage.WriteStateAsync(StorageCalls.Name, grain, state);
        GrainState<Cart> read = await storage.ReadAsync(grain);
        Assert.Equal(state.ETag, read.ETag);
        Assert.True(state.State.Picture.AsSpan().SequenceEqual(read.State!.Picture));
        await storage.ClearStateAsync(StorageCalls.Name, grain, state);
        Assert.False((await storage.ReadAsync(grain)).RecordExists);
    }

    [Fact]
    public async Task State_OfEachLengthAroundTheLimit_IsReadAsWritten()
    {
        StateETag etag = default;
        int[] lengths = [0, 237, 238, 239, 255, 256, 257, 511, 512, 513, 0, 5000, 1];
        foreach (int length in lengths)
        {
            byte[] state = RandomNumberGenerator.GetBytes(length);
            etag = await _store.WriteAsync(_key, _holder, etag.Text, state, default);
            (StateETag read, ReadOnlyMemory<byte>? content) = await _store.ReadAsync(_key, default);
            Assert.Equal(etag, read);
            Assert.Equal(state, content!.Value.ToArray());
        }
    }

    [Fact]
    public async Task Parts_OfReplacedStates_AreDeleted()
    {
        StateETag etag = await _store.WriteAsync(_key, _holder, null, new byte[2000], default);
        Assert.Equal(1 + 1 + 8, await CountKeysAsync());
        etag = await _store.WriteAsync(_key, _holder, etag.Text, new byte[1000], default);
        Assert.Equal(1 + 1 + 4, await CountKeysAsync());
        etag = await _store.WriteAsync(_key, _holder, etag.Text, new byte[10], default);
        Assert.Equal(1, await CountKeysAsync());
        etag = await _store.WriteAsync(_key, _holder, etag.Text, new byte[1000], default);
        await _store.DeleteAsync(_key, _holder, etag.Text, default);
        Assert.Equal(0, await CountKeysAsync());
    }

    [Fact]
    public async Task Parts_OfAWriterThatFailed_AreDeletedByTheNext()
    {
        LossyClerk lossy = new(cluster.Clerk);
        StateETag etag = await _store.WriteAsync(_key, _holder, null, new byte[1000], default);
        lossy.Lose(Loss.None, Loss.None, Loss.Answer);
        lossy.IsBlind = true;
        await Assert.ThrowsAsync<QuorleansStorageException>(() => new StateStore(lossy, Small, 1 << 20).WriteAsync(_key, new object(), etag.Text, new byte[2000], default));
        Assert.Equal(1000, (await _store.ReadAsync(_key, default)).Content!.Value.Length);
        Assert.True(await CountKeysAsync() > 1 + 1 + 4);
        await _store.WriteAsync(_key, _holder, etag.Text, new byte[500], default);
        Assert.Equal(1 + 1 + 2, await CountKeysAsync());
    }

    [Theory]
    [InlineData(false, 1)]
    [InlineData(true, 0)]
    public async Task Parts_OfAFailedWrite_AreDeletedAtOnceOrByTheNextWrite(bool isBlind, int remaining)
    {
        LossyClerk lossy = new(cluster.Clerk);
        StateStore store = new(lossy, Small, 1 << 20);
        StateETag etag = await store.WriteAsync(_key, _holder, null, new byte[10], default);
        lossy.Lose(Loss.None, Loss.None, Loss.Answer);
        lossy.IsBlind = isBlind;
        await Assert.ThrowsAsync<QuorleansStorageException>(() => store.WriteAsync(_key, _holder, etag.Text, new byte[2000], default));
        Assert.Equal(!isBlind, await CountKeysAsync() == 1);

        lossy.IsBlind = false;
        if (remaining == 0) await store.DeleteAsync(_key, _holder, etag.Text, default);
        else await store.WriteAsync(_key, _holder, etag.Text, new byte[10], default);
        Assert.Equal(remaining, await CountKeysAsync());
    }

    /// <summary>The next activation has another state object, and does not write.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Parts_ThatAnEndedActivationCouldNotDelete_AreDeletedWhenTheStoreAnswersAgain(bool isDeletion)
    {
        LossyClerk lossy = new(cluster.Clerk);
        StateStore store = new(lossy, Small, 1 << 20);
        StateETag etag = await store.WriteAsync(_key, new object(), null, new byte[isDeletion ? 1000 : 10], default);
        if (isDeletion)
        {
            // The record is deleted, and its parts are not.
            lossy.Lose(Loss.None, Loss.Request);
            await store.DeleteAsync(_key, new object(), etag.Text, default);
        }
        else
        {
            lossy.Lose(Loss.None, Loss.None, Loss.Answer);
            lossy.IsBlind = true;
            await Assert.ThrowsAsync<QuorleansStorageException>(() => store.WriteAsync(_key, new object(), etag.Text, new byte[2000], default));
            lossy.IsBlind = false;
        }

        Assert.True(await CountKeysAsync() > 1);
        await store.ReadAsync(new StateKeys("service", "").Of(StorageCalls.NewGrain(), "other"), default);
        await Eventually.Holds("the parts are deleted", async () => await CountKeysAsync() == (isDeletion ? 0 : 1), Expected.NoResponse);
    }

    [Fact]
    public async Task Deletion_LeavesNoKey_WhileTheRemovalOfAFailedWriteIsRepeated()
    {
        LossyClerk lossy = new(cluster.Clerk);
        StateStore store = new(lossy, Small, 1 << 20);
        StateETag etag = await store.WriteAsync(_key, _holder, null, new byte[1000], default);
        lossy.Writing = async () => Assert.True(await new StateParts(cluster.Clerk, Small).RemoveAsync(_key, WriteId.Next(), 1000, default));
        await store.DeleteAsync(_key, _holder, etag.Text, default);
        Assert.Equal(0, await CountKeysAsync());
    }

    [Fact]
    public async Task FailedWrite_WhosePartsAreStillToBeDeleted_DoesNotKeepTheStateInMemory()
    {
        LossyClerk lossy = new(cluster.Clerk);
        StateStore store = new(lossy, Small, 1 << 20);
        lossy.Lose(Loss.Request); // The cluster's Clerk, which may reuse buffers, never gets the state.
        lossy.IsBlind = true;
        WeakReference state = await FailAsync();
        await Eventually.Holds("the state's memory is free", () =>
        {
            GC.Collect();
            return !state.IsAlive;
        });
        GC.KeepAlive(store);

        async Task<WeakReference> FailAsync()
        {
            byte[] content = new byte[2000];
            await Assert.ThrowsAsync<QuorleansStorageException>(() => store.WriteAsync(_key, new object(), null, content, default));
            return new WeakReference(content);
        }
    }

    [Fact]
    public async Task Parts_OfAWriteOfUnknownOutcome_AreDeletedByTheNext()
    {
        LossyClerk lossy = new(cluster.Clerk);
        StateStore store = new(lossy, Small, 1 << 20);

        // The list of parts, two parts, and the transaction.
        lossy.Lose(Loss.None, Loss.None, Loss.None, Loss.Answer);
        lossy.IsBlind = true;
        await Assert.ThrowsAsync<QuorleansStorageException>(() => store.WriteAsync(_key, _holder, null, new byte[500], default));
        Assert.Equal(500, (await _store.ReadAsync(_key, default)).Content!.Value.Length);
        lossy.IsBlind = false;
        await store.WriteAsync(_key, _holder, null, new byte[10], default);
        Assert.Equal(1, await CountKeysAsync());
    }

    [Fact]
    public async Task Parts_OfAConflictingWrite_AreDeleted()
    {
        StateETag etag = await _store.WriteAsync(_key, _holder, null, new byte[500], default);
        InconsistentStateException conflict = await Assert.ThrowsAsync<InconsistentStateException>(() => _store.WriteAsync(_key, new object(), null, new byte[2000], default));
        Assert.Equal(etag.Text, conflict.StoredEtag);
        Assert.Equal(1 + 1 + 2, await CountKeysAsync());
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Parts_ThatAnotherWriterRemovedFromTheList_AreDeletedByTheNext(bool hasThirdWriter)
    {
        LossyClerk lossy = new(cluster.Clerk);
        lossy.Reading = () =>
        {
            lossy.Reading = null;
            if (hasThirdWriter) lossy.Writing = AppendAsync;
            return cluster.Clerk.DeleteAsync(_key.PartList);
        };
        StateETag etag = await new StateStore(lossy, Small, 1 << 20).WriteAsync(_key, _holder, null, new byte[1000], default);
        await _store.WriteAsync(_key, _holder, etag.Text, new byte[10], default);
        Assert.Equal(1, await CountKeysAsync());

        // The beginning of a third writer's work.
        Task AppendAsync()
        {
            lossy.Writing = null;
            return cluster.Clerk.AppendAsync(_key.PartList, new byte[WriteId.Size + sizeof(int)]);
        }
    }

    [Fact]
    public async Task Writers_AndReadersAtOnce_SeeWholeStates()
    {
        int written = 0;
        using CancellationTokenSource end = new();
        Task[] writers = [.. Enumerable.Range(0, 4).Select(async _ =>
        {
            object holder = new();
            StateETag etag = default;
            while (Volatile.Read(ref written) < Depth.Of(200))
            {
                // Each state is one letter many times, of any length from none to many parts.
                byte[] state = new byte[Random.Shared.Next(5000)];
                state.AsSpan().Fill((byte)Random.Shared.Next('a', 'z'));
                try
                {
                    if (Random.Shared.Next(10) == 0)
                    {
                        await _store.DeleteAsync(_key, holder, etag.Text, default);
                        etag = default;
                    }
                    else
                    {
                        etag = await _store.WriteAsync(_key, holder, etag.Text, state, default);
                    }

                    Interlocked.Increment(ref written);
                }
                catch (InconsistentStateException)
                {
                    etag = (await _store.ReadAsync(_key, default)).ETag;
                }
            }
        })];
        Task[] readers = [.. Enumerable.Range(0, 4).Select(async _ =>
        {
            while (!end.IsCancellationRequested)
            {
                ReadOnlyMemory<byte>? content = (await _store.ReadAsync(_key, default)).Content;
                if (content is { Length: > 0 } state) Assert.False(state.Span.ContainsAnyExcept(state.Span[0]));
            }
        })];
        await Task.WhenAll(writers);
        await end.CancelAsync();
        await Task.WhenAll(readers);

        object last = new();
        StateETag now = (await _store.ReadAsync(_key, default)).ETag;
        now = await _store.WriteAsync(_key, last, now.Text, new byte[1000], default);
        Assert.Equal(1 + 1 + 4, await CountKeysAsync());
        await _store.DeleteAsync(_key, last, now.Text, default);

        // A failed writer's background removal can make this deletion leave the list of parts. The next read starts a retry that deletes it.
        await Eventually.Holds("no key is left", async () =>
            (await _store.ReadAsync(_key, default)).Content is null && await CountKeysAsync() == 0,
            Expected.NoResponse);
    }

    [Fact]
    public async Task State_OverTheLimit_IsRefusedWithTheLimitsName()
    {
        QuorleansStorageException refusal = await Assert.ThrowsAsync<QuorleansStorageException>(
            () => new StateStore(cluster.Clerk, Small, 2000).WriteAsync(_key, _holder, null, new byte[2001], default));
        Assert.Equal((ClerkError.ValueTooLarge, OperationOutcome.DidNotHappen), (refusal.Error, refusal.Outcome));
        Assert.Contains("MaxStateBytes", refusal.Message, StringComparison.Ordinal);
        Assert.Equal(0, await CountKeysAsync());
    }

    [Fact]
    public async Task State_OverTheStoresOwnLimit_IsRefusedWithoutAdviceToRaiseTheOption()
    {
        QuorleansStorageException refusal = await Assert.ThrowsAsync<QuorleansStorageException>(
            () => new StateStore(cluster.Clerk, Small, int.MaxValue).WriteAsync(_key, _holder, null, new byte[126 * 256 + 1], default));
        Assert.Contains("MaxStateBytes cannot", refusal.Message, StringComparison.Ordinal);
    }

    private async Task<int> CountKeysAsync()
    {
        // The grain's other states share the beginning up to the name.
        string grain = Encoding.ASCII.GetString(_key.Record);
        return (await cluster.Clerk.ScanAsync(new ScanRequest { Prefix = Encoding.ASCII.GetBytes(grain), Limit = 10_000 })).Items.Count;
    }
}
