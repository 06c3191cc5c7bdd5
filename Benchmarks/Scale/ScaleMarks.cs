using Quorleans.Benchmarks.Application;
using static System.FormattableString;

namespace Quorleans.Benchmarks.Scale;

/// <summary>Compares the gains with their targets.</summary>
internal static class ScaleMarks
{
    private const double LeastShareOfBaseline = 0.95;

    public static IEnumerable<Mark> Of(List<ScaleGain> gains) => gains
        .OrderBy(static gain => (gain.Point.Trial.Store, Array.IndexOf(ScaleRow.All, gain.Point.Row), gain.Point.Trial.Nodes))
        .Select(Judge);

    private static Mark Judge(ScaleGain gain)
    {
        (ScaleTrial trial, ScaleTrial reference) = (gain.Point.Trial, gain.Reference.Trial);
        bool isBaseline = reference.Store == ScaleTrial.Baseline;
        string against = isBaseline ? "the baseline" : $"{reference.Nodes}";
        string range = Invariant($"{gain.Lowest:F2} to {gain.Highest:F2}");
        string what = $"{trial.Store}: {gain.Point.Row.Name}, {trial.Nodes} nodes against {against} ({range})";
        string measured = Mark.Text(gain.Gain, "×");
        if (!gain.IsUsable) return new Mark(what, $"{measured}, unusable", "rounds within a quarter", Met: false);
        if (isBaseline) return Mark.AtLeast(what, gain.Gain, LeastShareOfBaseline, "×");

        double? target = (trial.Store, reference.Nodes, trial.Nodes) is (Store.Quorleans, 3, 9) ? gain.Point.Row.Target : null;
        return target is { } least ? Mark.AtLeast(what, gain.Gain, least, "×") : Mark.Beside(what, measured);
    }
}
