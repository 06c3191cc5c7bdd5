using System.Diagnostics;
using System.Globalization;
using Quorleans.Tests.Shared;

namespace Quorleans.Archive.Tests;

/// <summary>
/// The weeks of an <see cref="Operator"/>. <c>QUORLEANS_WEEKS_MINUTES</c> tries seeds for that time, on one thread.
/// <c>QUORLEANS_WEEKS_SEED</c> names the first seed, or without a time the only one.
/// </summary>
[Slow]
public sealed class WeeksTests
{
    private const int MostFailures = 20;

    [Fact]
    public void OfferedTimes_Restore_AndTheNewestDoesOrAnAlarmIsOn()
    {
        (double? minutes, double? first) = (Read("QUORLEANS_WEEKS_MINUTES"), Read("QUORLEANS_WEEKS_SEED"));
        (long start, int count, List<string> failures) = (Stopwatch.GetTimestamp(), 0, []);
        while (failures.Count < MostFailures
            && (minutes is null ? count < (first is null ? Depth.Of(18) : 1) : Stopwatch.GetElapsedTime(start).TotalMinutes < minutes))
        {
            int seed = (int)(first ?? 1) + count++;
            if (Record.Exception(() => Operator.Run(seed, static user => user.LiveAsync())) is { } error) failures.Add(error.Message);
        }

        TestContext.Current.TestOutputHelper!.WriteLine($"{count} seeds of two weeks each");
        Assert.True(failures.Count == 0, $"{failures.Count} of {count} seeds fail; QUORLEANS_WEEKS_SEED repeats one.\n"
            + string.Join('\n', failures.Select(static (text, i) => i < 3 ? text : text.Split('\n')[0])));
    }

    private static double? Read(string variable) =>
        Environment.GetEnvironmentVariable(variable) is { Length: > 0 } text ? double.Parse(text, CultureInfo.InvariantCulture) : null;
}
