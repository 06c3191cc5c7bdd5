using System.IO.Pipelines;
using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Configuration;
using Orleans.Serialization;
using Quorleans.Clerk;
using Quorleans.GrainInterfaces;
using Quorleans.Tests.Shared;

namespace Quorleans.Hosting.Tests;

/// <summary>Grain calls whose bytes are cut short or altered between two silos.</summary>
public sealed class DamagedMessageTests : IDisposable
{
    private const int ValueBytes = 300_000;
    private const int PieceBytes = WholeMessageWriter.PieceBytes;
    private readonly ServiceProvider _services = new ServiceCollection().AddSerializer().BuildServiceProvider();
    private int _failedAllocations;
    private int _largeAllocations;
    private int _alteredMessages;

    private Serializer Serializer => _services.GetRequiredService<Serializer>();

    public void Dispose() => _services.Dispose();

    [Fact, Slow]
    public async Task TornAndAlteredMessages_ReachNoReplica_AndTheSilosGoOn()
    {
        string secret = ClusterSecret.Create();
        await using ApplicationSilos silos = new(3);
        await silos.StartAllAsync(options => options.Secret = secret, silo => silo.Configure<SiloConnectionOptions>(connections =>
        {
            connections.ConfigureSiloInboundConnection(AddFaults);
            connections.ConfigureSiloOutboundConnection(AddFaults);
        }));
        string value = new('v', ValueBytes);
        IGrainFactory grains = silos.ServicesOf(0).GetRequiredService<IGrainFactory>();

        Volatile.Write(ref _failedAllocations, 2);
        await silos.ClerkOf(0).PutAsync("torn", value);
        await silos.LogsAsync("written only in part");

        await AwaitEqualReplicasAsync(grains);
        Volatile.Write(ref _alteredMessages, 2);
        await silos.ClerkOf(0).PutAsync("altered", value);
        await silos.LogsAsync("wrong checksum");

        await AwaitEqualReplicasAsync(grains);
        Assert.Equal(value, await silos.ClerkOf(1).GetStringAsync("torn"));
        Assert.Equal(value, await silos.ClerkOf(2).GetStringAsync("altered"));
        Assert.Equal(0, _largeAllocations);
    }

    // 0xE0 ends an object in Orleans' encoding, so the decoder accepts many of these frames without their last fields.
    [Theory]
    [InlineData(0)]
    [InlineData(2)]
    public void FrameThatIsTornAnywhere_IsDamaged_OrUnchanged(int others)
    {
        byte[] message = [.. Enumerable.Range(1, 40).Select(static number => (byte)number)];
        byte[][]? batch = others == 0 ? null : [.. Enumerable.Range(0, others).Select(_ => message.ToArray())];
        byte[] whole = Serializer.SerializeToArray(RaftFrame.Checked(message, batch, receiverChecks: true));
        Assert.False(Serializer.Deserialize<RaftFrame>(whole)!.IsDamaged);
        int detected = 0;
        for (int kept = 1; kept < whole.Length; kept++)
        {
            byte[] torn = [.. whole[..kept], .. Enumerable.Repeat((byte)0xE0, whole.Length - kept)];
            RaftFrame? frame = null;
            if (Record.Exception(() => frame = Serializer.Deserialize<RaftFrame>(torn)) is not null) continue;
            if (frame!.IsDamaged) detected++;
            else Assert.Equal(whole, torn);
        }

        Assert.InRange(detected, message.Length * (1 + others), whole.Length);
    }

    [Fact]
    public void EarlierVersion_IgnoresTheChecksum_AndNeedsNone()
    {
        byte[] sent = Serializer.SerializeToArray(RaftFrame.Checked([1, 2], [[3]], receiverChecks: false));
        EarlierFrame received = Serializer.Deserialize<EarlierFrame>(sent)!;
        RaftFrame returned = Serializer.Deserialize<RaftFrame>(Serializer.SerializeToArray(received))!;
        Assert.Equal([[1, 2], [3]], (byte[][])[returned.Bytes, .. returned.Others!]);
        Assert.False(returned.HasChecksum);
        Assert.False(returned.IsDamaged);
    }

    private static async Task AwaitEqualReplicasAsync(IGrainFactory grains) => await Eventually.Holds("the replicas agree", async () =>
    {
        ShardReport[][] replicas = await Task.WhenAll(
            Enumerable.Range(1, 3).Select(node => grains.GetGrain<IRaftReplicaGrain>($"g1/n{node}").GetShards()));
        return replicas.DistinctBy(static shards => string.Join(' ', shards.Select(static shard => shard.Digest))).Count() == 1;
    }, Expected.FailedCall);

    private void AddFaults(IConnectionBuilder port) => port.Use(next => connection =>
    {
        connection.Transport = new FaultyPipe(connection.Transport, this);
        return next(connection);
    });

    /// <summary>The fields of a <see cref="RaftFrame"/> in version 0.8.</summary>
    [GenerateSerializer, SuppressReferenceTracking]
    internal sealed class EarlierFrame
    {
        [Id(0)]
        public byte[] Bytes { get; set; } = [];

        [Id(1)]
        public byte[][]? Others { get; set; }
    }

    /// <summary>Damages the messages that carry the test's value.</summary>
    private sealed class FaultyPipe(IDuplexPipe inner, DamagedMessageTests test) : PipeWriter, IDuplexPipe
    {
        private Memory<byte> _buffer;

        public PipeReader Input => inner.Input;

        public PipeWriter Output => this;

        public override Memory<byte> GetMemory(int sizeHint = 0)
        {
            if (sizeHint > PieceBytes) Interlocked.Increment(ref test._largeAllocations);
            if (sizeHint >= PieceBytes && Interlocked.Decrement(ref test._failedAllocations) >= 0) throw new OutOfMemoryException();
            return _buffer = inner.Output.GetMemory(sizeHint);
        }

        public override Span<byte> GetSpan(int sizeHint = 0) => GetMemory(sizeHint).Span;

        public override void Advance(int bytes)
        {
            if (bytes >= PieceBytes && Interlocked.Decrement(ref test._alteredMessages) >= 0) _buffer.Span[bytes / 2] ^= 1;
            inner.Output.Advance(bytes);
        }

        public override ValueTask<FlushResult> FlushAsync(CancellationToken cancellationToken = default) =>
            inner.Output.FlushAsync(cancellationToken);

        public override void CancelPendingFlush() => inner.Output.CancelPendingFlush();

        public override void Complete(Exception? exception = null) => inner.Output.Complete(exception);
    }
}
