using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Time.Testing;
using Quorleans.Hosting;

namespace Quorleans.HostingParts.Tests.Assessment;

public sealed class ReadinessLogTests
{
    private static readonly Readiness Ready = new(["ctl answers"], []), Unready = new([], ["ctl does not answer", "g1 has no leader"])
    {
        Failures = [new("n3", "g1", "refused"), new("n1", "ctl", "it knows no leader"), new("n3", "ctl", "refused")],
    };

    private readonly FakeTimeProvider _time = new();
    private readonly Lines _lines = new();
    private readonly ReadinessLog _log;

    public ReadinessLogTests() => _log = new ReadinessLog("Node n2", _time, _lines);

    [Fact]
    public void Log_StaysEmpty_IfOneCheckFails()
    {
        Check(Ready, Unready, Ready, Unready, Ready);
        Assert.Empty(_lines.All);
    }

    [Fact]
    public void Log_HasEachNodesError_AndTheEnd()
    {
        Check(Unready, Unready, Unready, Ready, Ready);
        Assert.Equal(
            [
                "Node n2 has not been ready for 10 s: ctl does not answer; g1 has no leader. "
                + "Last errors of the nodes that it asked: n1 (ctl): it knows no leader; n3 (ctl, g1): refused.",
                "Node n2 is ready after 30 s.",
            ],
            _lines.All);
    }

    [Fact]
    public void Log_RepeatsALastingProblemEverLessOften()
    {
        // After 0, 1, 3, 7, 15, 31 and 63 minutes, and then each hour.
        Check([.. Enumerable.Repeat(Unready, 4 * 360)]);
        Assert.Equal(9, _lines.All.Count);
    }

    [Fact]
    public void Log_HasTwoMessagesAMinute_IfTheProblemKeepsChanging()
    {
        Check([.. Enumerable.Range(0, 61).Select(static i => new Readiness([], [FormattableString.Invariant($"g{i} has no leader")]))]);
        Assert.Equal(20, _lines.All.Count);
    }

    private void Check(params Readiness[] results)
    {
        foreach (Readiness result in results)
        {
            _log.Record(result);
            _time.Advance(TimeSpan.FromSeconds(10));
        }
    }

    private sealed class Lines : ILogger
    {
        public List<string> All { get; } = [];

        public IDisposable? BeginScope<TState>(TState state) where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => logLevel >= LogLevel.Warning;

        public void Log<TState>(
            LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter) =>
            All.Add(formatter(state, exception));
    }
}
