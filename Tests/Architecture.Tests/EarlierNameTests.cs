using Quorleans.GrainInterfaces;
using Quorleans.KeyValue;
using Quorleans.MapReduce.Engine;
using Quorleans.MapReduce.Jobs;
using Xunit;

namespace Quorleans.Architecture.Tests;

#pragma warning disable CS0618 // These are the names that programs of commit ee343fb use.
public sealed class EarlierNameTests
{
    [Fact]
    public void EarlierNames_ForwardToTheCurrentOnes()
    {
        WriteOperation write = new() { Kind = OperationKind.CompareAndSet, Sequence = 1, Key = "k"u8.ToArray(), ExpectedVersion = 7 };
        Assert.Equal((7, 7), (write.Number, write.ExpectedVersion));
        RecordAddress? address = (RecordPlace?)new RecordPlace("a", 3);
        Assert.Equal(new RecordAddress("a", 3), address);
        Assert.Equal(OutputNames.Of(12, 20, isPlain: true), JobPaths.OutputName(12));
        Assert.Equal("n1", Assert.IsType<NodeUnavailableException>(HomeUnavailableException.NodeIsNotUp("n1", "g1/n1")).Node);
        Assert.Equal("down", new HomeUnavailableException("down").Message);
    }
}
