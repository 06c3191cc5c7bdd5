using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Time.Testing;
using Quorleans.Clerk;

namespace Quorleans.Providers.Tests;

public sealed class BoundedLoggerTests
{
    [Fact]
    public void Flood_IsLimitedForEachEventId_AndCountedByTheNextMessage()
    {
        (Lines lines, FakeTimeProvider time) = (new(), new());
        BoundedLogger logger = new(lines, time);
        for (int i = 0; i < 10_000; i++) Log(1);
        Log(2);
        time.Advance(TimeSpan.FromMinutes(1));
        Log(1);
        Log(1);
        Assert.Equal([.. Enumerable.Repeat("1.", MinuteLimit.Most), "2.", "1. 9900 such messages were left out.", "1."], lines);

        void Log(int id) => logger.Log(LogLevel.Warning, id, id, null, static (number, _) => $"{number}.");
    }

    [Theory]
    [InlineData(ClerkError.Busy, false)]
    [InlineData(ClerkError.DeadlineExceeded, false)]
    [InlineData(ClerkError.Invalid, true)]
    public void FloodOfErrors_HasNoStackTraces_IfItsCauseIsTheLoad(ClerkError error, bool hasAll)
    {
        string[] texts = [.. Enumerable.Range(0, 3 * MinuteLimit.Most).Select(_ => Record.Exception(Fail)!.ToString())];
        Assert.Equal(hasAll, texts.All(static text => text.Contains(nameof(BoundedLoggerTests), StringComparison.Ordinal)));
        Assert.All(texts, static text => Assert.Contains("The cause.", text, StringComparison.Ordinal));

        void Fail() => throw new QuorleansStorageException(error, OperationOutcome.DidNotHappen, "The cause.");
    }

    private sealed class Lines : List<string>, ILogger
    {
        public IDisposable? BeginScope<TState>(TState state) where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => true;

        public void Log<TState>(
            LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter) =>
            Add(formatter(state, exception));
    }
}
