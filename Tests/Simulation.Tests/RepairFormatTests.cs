using Quorleans.KeyValue;
using Quorleans.KeyValue.Engine;
using Quorleans.Raft;
using Xunit;

namespace Quorleans.Simulation.Tests;

/// <summary>The messages of a repair in cluster version 5. These bytes never change.</summary>
public sealed class RepairFormatTests
{
    [Fact]
    public void Question_HasItsDocumentedBytes()
    {
        RaftMessage question = new()
        {
            Kind = MessageKind.Repair, From = new MemberId(1), To = new MemberId(2), Term = new Term(3), Sequence = 4,
            Data = RangeCopy.EncodeQuestion(7, 9, KeyRange.OfPrefix("a"u8)),
        };
        byte[] expected = Hex($"010d {Guid.Empty:N} 026731 01 01020304 00 00 00 00 06 07 09 0161 0162");
        Assert.Equal(expected, MessageCodec.Encode(Guid.Empty, new GroupId("g1", 1), question));
    }

    [Fact]
    public void Copy_HasItsDocumentedBytes_AndIsRefusedIfCutOff()
    {
        byte[] bytes = Hex("09 0165 01 0163 0164  0161 05 00 0178  0162 06 01  0163 07 02");
        RangeCopy copy = RangeCopy.Decode(bytes)!;
        Assert.Equal(["5 False 1", "6 True ", "7 False "], copy.Facts.Select(static f => $"{f.Version} {f.IsMark} {f.Value?.Length}"));
        Assert.True(copy.HasHoleAt("c"u8.ToArray()));
        Assert.Equal(bytes, copy.Encode());
        Assert.Null(RangeCopy.Decode(bytes.AsSpan(..^1)));
    }

    private static byte[] Hex(string text) => Convert.FromHexString(text.Replace(" ", "", StringComparison.Ordinal));
}
