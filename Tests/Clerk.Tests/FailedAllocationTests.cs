using System.Buffers;
using Quorleans.KeyValue;
using Xunit;
using OperationStatus = Quorleans.KeyValue.OperationStatus;

namespace Quorleans.Clerk.Tests;

public sealed class FailedAllocationTests
{
    [Fact]
    public void BatchThatCannotBeEncoded_IsSentWhole_AtTheNextStep()
    {
        CoreDriver driver = new CoreDriver().FindLeader();
        using FailingValue value = new();
        ClerkOperation[] writes = [driver.Put("a"), driver.Submit(new(OperationKind.Put, CoreDriver.Bytes("b"), value.Memory))];
        value.Fails = true;
        Assert.Throws<InsufficientMemoryException>(driver.Step);

        value.Fails = false;
        ClerkAttempt attempt = driver.Step().TakeSent(AttemptKind.Write);
        Assert.Equal(2, attempt.Writes().Count);
        driver.Ok(attempt, OperationStatus.Ok, OperationStatus.Ok);
        Assert.Equal(writes, driver.Ended);
    }

    /// <summary>Throws while a batch copies it, as the growth of the batch's buffer does in a full heap.</summary>
    private sealed class FailingValue : MemoryManager<byte>
    {
        private readonly byte[] _bytes = [1];

        public bool Fails { get; set; }

        public override Span<byte> GetSpan() => Fails ? throw new InsufficientMemoryException() : _bytes;

        public override MemoryHandle Pin(int elementIndex = 0) => throw new NotSupportedException();

        public override void Unpin() => throw new NotSupportedException();

        protected override void Dispose(bool disposing) { }
    }
}
