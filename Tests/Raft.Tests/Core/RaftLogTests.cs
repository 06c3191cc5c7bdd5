using Xunit;

namespace Quorleans.Raft.Tests.Core;

public sealed class RaftLogTests
{
    [Theory]
    [InlineData(1000, 100, true)]
    [InlineData(40_000, 100, false)]
    [InlineData(40_000, 20_000, false)]
    public void AnEntry_KeepsOnlyAShortMessageInMemory(int messageBytes, int payloadBytes, bool keepsMessage)
    {
        byte[] message = [.. Enumerable.Range(0, messageBytes).Select(static i => (byte)i)];
        RaftLog log = new(LogIndex.Zero, default, default);
        log.Append(new LogEntry(new LogIndex(1), new Term(1), EntryKind.Command, default, message.AsMemory(7, payloadBytes)));
        ReadOnlySpan<byte> kept = log[log.LastIndex].Payload.Span;
        Assert.Equal(message[7..(7 + payloadBytes)], kept.ToArray());
        Assert.Equal(keepsMessage, kept.Overlaps(message));
    }
}
