using Quorleans.Hosting;

namespace Quorleans.Client;

/// <summary>Prints the findings of an assessment, for <c>doctor</c> and <c>status</c>.</summary>
internal static class AlarmOutput
{
    private const int LevelWidth = 9;

    /// <summary>The word for an alarm's severity.</summary>
    public static string LevelOf(ClusterAlarm alarm) =>
        alarm.IsSerious ? "serious" : ProductionChecklist.IsAdvice(alarm) ? "advice" : "warning";

    /// <summary>Prints an alarm with its remedy.</summary>
    public static void WriteAlarm(this ClientOutput output, ClusterAlarm alarm)
    {
        output.WriteFinding(LevelOf(alarm), alarm.TextWithUserData);
        output.WriteWrapped(new string(' ', LevelWidth) + "→ ", alarm.Action);
    }

    /// <summary>Prints a sentence after its level.</summary>
    public static void WriteFinding(this ClientOutput output, string level, string text) =>
        output.WriteWrapped(level.PadRight(LevelWidth), text);

    /// <summary>Prints the verdict, and one line for each further cause.</summary>
    public static void WriteVerdict(this ClientOutput output, ClusterVerdict verdict)
    {
        output.WriteWrapped("", verdict.Text);
        foreach (VerdictCause cause in verdict.Causes.Skip(1)) output.WriteWrapped("Also: ", cause.Text);
        output.Out.WriteLine();
    }

    /// <summary>Prints a text after a prefix. A terminal would break it inside words. Other programs need it in one line.</summary>
    public static void WriteWrapped(this ClientOutput output, string prefix, string text)
    {
        int width = output.IsTerminal ? output.Ansi.Profile.Width : int.MaxValue;
        output.Out.WriteLine(WordWrap.After(prefix, string.Join(' ', text.Split(' ', StringSplitOptions.RemoveEmptyEntries)), width));
    }
}
