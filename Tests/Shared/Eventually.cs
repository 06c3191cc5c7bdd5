using System.Diagnostics;

namespace Quorleans.Tests.Shared;

/// <summary>Waits for conditions of real clusters, which tell nobody when they come true.</summary>
public static class Eventually
{
    /// <summary>How long a condition may take on a loaded machine before the test fails.</summary>
    public static TimeSpan Timeout { get; } = TimeSpan.FromMinutes(3);

    private static readonly TimeSpan ShortestPause = TimeSpan.FromMilliseconds(10), LongestPause = TimeSpan.FromMilliseconds(250);

    /// <summary>Checks a condition until it is true. Each pause is as long as the check took, which leaves the cluster some CPU.</summary>
    /// <param name="what">The condition, for the failure's message.</param>
    /// <param name="condition">Checked at least once.</param>
    /// <param name="expected">The exceptions that count as false, usually from the class <c>Expected</c>. Any other fails the test.</param>
    /// <returns>The time it took.</returns>
    /// <exception cref="TimeoutException">It was false for <see cref="Timeout"/>.</exception>
    public static async Task<TimeSpan> Holds(string what, Func<Task<bool>> condition, params Predicate<Exception>[] expected)
    {
        ArgumentNullException.ThrowIfNull(condition);
        long start = Stopwatch.GetTimestamp();
        Exception? last = null;
        do
        {
            long asked = Stopwatch.GetTimestamp();
            try
            {
                if (await condition()) return Stopwatch.GetElapsedTime(start);
                last = null;
            }
            catch (Exception e) when (e.Data.Contains(nameof(NotYet)) || Array.Exists(expected, isExpected => isExpected(e)))
            {
                last = e;
            }

            long ticks = Math.Clamp(Stopwatch.GetElapsedTime(asked).Ticks, ShortestPause.Ticks, LongestPause.Ticks);
            using PeriodicTimer pause = new(TimeSpan.FromTicks(ticks));
            await pause.WaitForNextTickAsync();
        }
        while (Stopwatch.GetElapsedTime(start) < Timeout);

        throw new TimeoutException($"Not within {Timeout.TotalSeconds} s: {what}. {last?.Message}".TrimEnd(), last);
    }

    /// <inheritdoc cref="Holds(string, Func{Task{bool}}, Predicate{Exception}[])"/>
    public static Task<TimeSpan> Holds(string what, Func<bool> condition, params Predicate<Exception>[] expected) =>
        Holds(what, () => Task.FromResult(condition()), expected);

    /// <summary>Thrown by a condition instead of returning false, so that a failure shows what it saw last.</summary>
    public static Exception NotYet(string? seen) => new InvalidOperationException(seen) { Data = { [nameof(NotYet)] = true } };
}
