using System.Collections.Concurrent;
using System.Diagnostics;

namespace Quorleans.Chaos;

/// <summary>Measures how long calls at the other hosts fail when one host is cut off from them. Thread-safe.</summary>
internal sealed class Partitions
{
    // An error may come this long after its cause, because requests time out after 10 s.
    private static readonly TimeSpan Aftermath = TimeSpan.FromSeconds(15);
    private readonly long _start = Stopwatch.GetTimestamp();
    private readonly ConcurrentQueue<Fault> _faults = [];
    private readonly ConcurrentQueue<(int Host, TimeSpan At)> _errors = [];

    /// <summary>The time since the start.</summary>
    public TimeSpan Now => Stopwatch.GetElapsedTime(_start);

    /// <summary>The figures of the run.</summary>
    public string Summary => Describe([.. _faults], [.. _errors]);

    /// <summary>Describes the partitions that no other fault overlaps, since the errors of the others have several causes.</summary>
    public static string Describe(Fault[] faults, (int Host, TimeSpan At)[] errors)
    {
        Fault[] all = [.. faults.Where(static fault => fault.IsolatedHost is not null)];
        Fault[] alone = [.. all.Where(cut =>
            !faults.Any(other => other != cut && other.Begin < cut.End + Aftermath && cut.Begin < other.End + Aftermath))];
        string counts = FormattableString.Invariant($"partitions of one host: {all.Length}, without another fault: {alone.Length}");
        if (alone.Length == 0) return counts;
        TimeSpan[] during = [.. alone.SelectMany(cut => Between(cut, cut.Begin, cut.End).Select(at => at - cut.Begin))];
        int after = alone.Sum(cut => Between(cut, cut.End, cut.End + Aftermath).Count());
        string latest = during.Length == 0 ? "none" : FormattableString.Invariant($"{during.Max().TotalSeconds:F1} s");
        return FormattableString.Invariant(
            $"{counts}; at healthy hosts, the latest error after a beginning: {latest}; errors within 15 s of an end: {after}");

        IEnumerable<TimeSpan> Between(Fault cut, TimeSpan from, TimeSpan to) =>
            errors.Where(error => error.Host != cut.IsolatedHost && error.At > from && error.At <= to).Select(static error => error.At);
    }

    /// <summary>Records a fault that has just ended.</summary>
    public void Add(Fault fault)
    {
        fault.End = Now;
        _faults.Enqueue(fault);
    }

    /// <summary>Records a request that has just failed.</summary>
    public void AddError(int host) => _errors.Enqueue((host, Now));

    /// <summary>The time of a fault.</summary>
    internal sealed class Fault(TimeSpan begin)
    {
        public TimeSpan Begin => begin;

        public TimeSpan End { get; set; }

        /// <summary>The host that was cut off from all others in both directions; null for any other fault.</summary>
        public int? IsolatedHost { get; set; }
    }
}
