using Quorleans.KeyValue.Store;
using static System.Text.Encoding;
using static Quorleans.KeyValue.Tests.TestStore;

namespace Quorleans.KeyValue.Tests;

/// <summary>Patches in the store.</summary>
public sealed class PatchTests
{
    private const string Old = "The quick brown fox jumps over the lazy dog", New = Old + " again";
    private readonly TestStore _store = new();

    [Fact]
    public void Patch_NeedsTheExpectedVersion_AndItsRetryHasNoEffect()
    {
        long version = _store.Apply1(1, Put(1, "k", Old)).Version;
        Assert.Equal(OperationStatus.CompareFailed, _store.Apply1(1, Write(2, "k", version + 1, Of(Old, New))).Status);
        for (int i = 0; i < 2; i++) Assert.Equal(version + 1, _store.Apply1(1, Write(3, "k", version, Of(Old, New))).Version);
        Assert.Equal((New, version + 1), _store.Get("k"));
    }

    [Fact]
    public void PatchOfAnotherValue_FailsItsWholeTransaction_AlsoForARetryAfterASnapshot()
    {
        _store.Apply1(1, Put(1, "{a}k", Old.ToUpperInvariant()));
        WriteOperation write = Transactions.Write(2, [], [Transactions.Put("{a}index", "1"), Step("{a}k", Old, New)]);
        Assert.Equal(OperationStatus.PatchRefused, _store.Apply1(1, write).Status);
        Assert.Equal((Old.ToUpperInvariant(), null), (_store.Get("{a}k").Value, _store.Get("{a}index").Value));
        _store.Apply1(1, Put(3, "{a}k", Old));
        _store.RestoreFrom(_store.Snapshot());
        Assert.Equal(OperationStatus.PatchRefused, _store.Apply1(1, write).Status);
        Assert.Equal(OperationStatus.Ok, _store.Apply1(1, write with { Sequence = 4 }).Status);
        Assert.Equal((New, "1"), (_store.Get("{a}k").Value, _store.Get("{a}index").Value));
    }

    [Fact]
    public void Patch_CopiesOnlyFromItsShard_AndNotInATransaction()
    {
        _store.Apply1(1, Put(1, "{a}old", Old));
        byte[] patch = Of(Old, New, "{a}old");
        WriteOperation step = Transactions.Write(2, [], [new(OperationKind.Patch, UTF8.GetBytes("{a}new"), patch)]);
        Assert.Equal(OperationStatus.PatchRefused, _store.Apply1(1, step).Status);
        Assert.Equal(OperationStatus.Ok, _store.Apply1(1, Write(3, "{a}new", 0, patch)).Status);
        Assert.Equal((Old, New), (_store.Get("{a}old").Value, _store.Get("{a}new").Value));
        Assert.Contains("another shard", _store.Machine.Validate(Batch(Write(4, "{b}new", 0, patch)), false), StringComparison.Ordinal);
    }

    [Fact]
    public void Patch_NeedsClusterVersion7_AlsoInATransaction()
    {
        WriteOperation[] writes = [Write(1, "k", 1, Of(Old, New)), Transactions.Write(1, [], [Step("k", Old, New)])];
        foreach (WriteOperation write in writes)
            Assert.Contains("version 7", new TestStore(version: 6).Machine.Validate(Batch(write), false), StringComparison.Ordinal);
    }

    [Fact]
    public void Limits_CountTheResults()
    {
        string large = new('x', 1 << 20), half = large[..(1 << 19)];
        _store.Apply1(1, Put(1, "{a}k", large));
        byte[] copy = Of(large, large, "{a}k");
        OperationResult[] results = _store.Apply(1, [.. Enumerable.Range(2, 100).Select(i => Write(i, $"{{a}}{i}", 0, copy))]);
        Assert.Equal((16, 84), (Count(OperationStatus.Ok), Count(OperationStatus.Busy)));
        Assert.Equal(OperationStatus.PatchRefused, _store.Apply1(2, Write(1, "{a}new", 0, Of(large, large + "y", "{a}k"))).Status);
        byte[] five = TransactionCodec.Encode([], [.. Enumerable.Repeat(Step("k", half, half), 5)], []);
        Assert.Equal(ValidationReason.TransactionTooLarge, BatchValidator.CheckTransaction(five, KeyValueLimits.Default).Reason);
        Assert.InRange(_store.Machine.GrowthOf(Batch(Write(1, "{a}more", 0, copy))).Bytes, 1 << 20, 2 << 20);

        int Count(OperationStatus status) => results.Count(result => result.Status == status);
    }

    [Fact]
    public void Watch_GetsTheWholeValue_WhichItsWindowCounts_AndALaterPutLeavesAlone()
    {
        List<StoreChanges> changes = [];
        TestStore store = new(changed: changes.Add);
        string old = new('x', 10_000);
        store.Apply1(1, Write(2, "k", store.Apply1(1, Put(1, "k", old)).Version, Of(old, old + "y")));
        StoreChanges patched = changes[^1];
        store.Apply1(1, Put(3, "k", new string('z', 10_001)));
        Assert.Equal((ChangeKind.Put, old + "y"), (patched.Records[0].Kind, UTF8.GetString(patched.ValueOf(patched.Records[0]))));
        Assert.InRange(patched.Bytes, 10_001, 11_000);
    }

    /// <summary>Encodes a patch, which copies from the patched key or from another one.</summary>
    internal static byte[] Of(string old, string next, string? source = null) => PatchEncoder.TryEncode(
        UTF8.GetBytes(old), UTF8.GetBytes(next), next.Length + 100, source is null ? [] : [UTF8.GetBytes(source)], int.MaxValue, 0)!;

    internal static TransactionStep Step(string key, string old, string next) =>
        new(OperationKind.Patch, UTF8.GetBytes(key), Of(old, next));

    internal static WriteOperation Write(long sequence, string key, long version, byte[] patch) =>
        TestStore.Of(OperationKind.CompareAndPatch, sequence, key, number: version) with { Value = patch };

    private static byte[] Batch(WriteOperation write)
    {
        WriteBatchBuilder builder = new(KeyValueLimits.Default);
        builder.Begin(Client(1));
        Assert.True(builder.TryAdd(write));
        return builder.ToArray();
    }
}
