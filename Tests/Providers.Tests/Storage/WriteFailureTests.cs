using Quorleans.Clerk;
using Quorleans.Providers.Storage;

namespace Quorleans.Providers.Tests.Storage;

public sealed class WriteFailureTests
{
    [Theory]
    [InlineData("Whether it happened is not known.", OperationOutcome.DidNotHappen, "The state was not written.")]
    [InlineData("It did not happen.", OperationOutcome.Unknown, "The state may have been written nevertheless.")]
    [InlineData("The state was not written.", OperationOutcome.Unknown, "The state may have been written nevertheless.")]
    public void Message_TellsOnlyTheOutcomeForTheState(string step, OperationOutcome outcome, string expected) =>
        Assert.Equal($"No leader. {expected}", WriteFailure.Create(ClerkError.DeadlineExceeded, outcome, $"No leader. {step}").Message);
}
