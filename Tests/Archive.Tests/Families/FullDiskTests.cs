using System.Security.Cryptography;
using Microsoft.Extensions.DependencyInjection;
using Quorleans.Clerk;
using Quorleans.KeyValue;
using Quorleans.Providers;
using Quorleans.Providers.Indexes;
using Quorleans.Providers.Storage;
using Quorleans.Tests.Shared;

namespace Quorleans.Archive.Tests.Families;

public sealed class FullDiskTests
{
    private static readonly StateKey State = new StateKeys("shop", "").Of(GrainId.Create("cart", "ann"), "state");
    private static readonly byte[] Cleared = StateRecord.Encode(State, StateFlags.Indexed, default, []);
    private static readonly TransactionCompare IsStored = When.Version(State.Record, CompareOperator.Equal, 7);
    private static readonly TransactionStep Clear = Do.Put(State.Record, Cleared);

    [Fact]
    public void EachFamily_IsAdmittedAsItsColumnSays() => Assert.All(KeyFamilies.All.Append(KeyFamilies.Other), static family =>
    {
        byte[] key = [.. family.Prefix, .. "{tag}/name"u8];
        AssertFrees(true, [], [Do.Delete(key), Do.Delete("other")]);
        AssertFrees(family.FullDisk == OnFullDisk.Clears, [When.Version(key, CompareOperator.Equal, 7)], [Do.Put(key, Cleared)]);
        AssertFrees(family.FullDisk == OnFullDisk.WithClears, [IsStored], [Clear, Do.Put(key, Cleared)]);
    });

    [Fact]
    public void Write_ThatOnlyResemblesAClear_IsRefused()
    {
        AssertFrees(false, [When.Version(State.Record, CompareOperator.Equal, 0)], [Clear]);
        AssertFrees(false, [IsStored], [Do.Put(State.Record, StateRecord.Encode(State, StateFlags.Exists, default, []))]);
        AssertFrees(false, [When.Version(State.PartList, CompareOperator.Equal, 7)], [Do.Put(State.PartList, Cleared)]);
        Assert.False(Frees(OperationKind.Transaction, TransactionCodec.Encode([IsStored], [], [Clear])));
        Assert.False(Frees(OperationKind.CompareAndSet, Cleared, number: 0));
        Assert.True(Frees(OperationKind.CompareAndSet, Cleared, number: 7));
    }

    [Fact, Slow]
    public async Task Application_ClearsEveryKindOfState()
    {
        using TestDirectory disk = TestDirectory.OnSmallFileSystem(40);
        await using Bank bank = new(disk.Path, "bank");
        await bank.StartAsync(0, SiloKind.Worker);
        await Eventually.Holds("the indexes and the expiry are built", async () =>
            (await new CatalogStore(bank.Store).LoadAsync(default)).Indexes.Count(static index => index.IsBuilt) == 3);
        await bank.Money("payer/ann").PayAsync(Bank.Streams, "shop", 1);
        await bank.Text("user/unique").WriteAsync("ann@shop");
        await bank.Text("cart/expiring").WriteAsync("tea");
        await bank.Text("cart/large").WriteAsync(new string('l', 3 << 19));
        await bank.DrainAsync(Bank.Streams);
        await FillAsync(bank.Store, disk, valueBytes: 256 << 10);

        Func<Task>[] deletions =
        [
            bank.Money("payer/ann").ClearAsync,
            () => bank.Text("user/unique").WriteAsync(null),
            () => bank.Text("cart/expiring").WriteAsync(null),
            () => bank.Store.TransactAsync(Txn.Of(Do.Delete("b"), Do.Delete("c"))),
            () => bank.Text("cart/large").WriteAsync(null),
        ];
        foreach (Func<Task> delete in deletions)
        {
            await FillAsync(bank.Store, disk, valueBytes: 16 << 10);
            await FillAsync(bank.Store, disk, valueBytes: 1);
            await delete();
        }

        Assert.Empty(await bank.Services.GetRequiredService<GrainStates>().FindAllAsync(RestoredShop.ByMail, "ann@shop").ToListAsync());
        File.Delete(disk.Fill());
    }

    private static async Task FillAsync(IClerk store, TestDirectory disk, int valueBytes)
    {
        ClerkException refusal = await Assert.ThrowsAsync<ClerkException>(async () =>
        {
            while (true)
            {
                disk.Fill();
                await store.PutAsync(IndexKeys.Bytes($"{Guid.NewGuid()}"), RandomNumberGenerator.GetBytes(valueBytes));
            }
        });
        Assert.Equal(ClerkError.DiskFull, refusal.Error);
    }

    // In one shard, in one group, and in both steps of a two-phase commit.
    private static void AssertFrees(bool expected, TransactionCompare[] compares, TransactionStep[] steps)
    {
        byte[] body = TransactionCodec.Encode(compares, steps, []);
        ShardId other = new(1);
        Assert.Equal(expected, Frees(OperationKind.Transaction, body));
        Assert.Equal(expected, Frees(OperationKind.GroupTransaction, GroupTransaction.Encode(body, steps)));
        Assert.Equal(expected, Frees(OperationKind.CommitStep, CommitStep.Encode(default, other, body), (long)CommitPhase.Prepare));
        Assert.Equal(expected, Frees(OperationKind.CommitStep, CommitStep.Encode(default, [other], body), (long)CommitPhase.Decide));
    }

    private static bool Frees(OperationKind kind, byte[] value, long number = 0) =>
        FreedSpace.By(new OperationView { Kind = kind, Key = State.Record, Value = value, Number = number });
}
