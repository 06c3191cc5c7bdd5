using System.Globalization;
using Spectre.Console;

namespace Quorleans.Benchmarks;

/// <summary>Prints the beginning and the end of a measurement.</summary>
internal static class Report
{
    private const int RedirectedWidth = 200;

    /// <summary>Prints the machine and the runtime.</summary>
    /// <param name="who">A clause that names the programs on the same processors.</param>
    public static void Begin(string who)
    {
        if (Console.IsOutputRedirected) AnsiConsole.Console.Profile.Width = RedirectedWidth;
        AnsiConsole.Console.MarkupLineInterpolated(CultureInfo.InvariantCulture, $"[grey]{Environment.ProcessorCount} processors, load average {LoadAverage()}; {who}.[/]");
    }

    /// <summary>Prints the figures and their marks.</summary>
    /// <param name="marks">The figures.</param>
    /// <param name="isQuick">Whether the run was too short to prove anything.</param>
    /// <returns>The exit status: 1 when a mark is missed.</returns>
    public static int End(IReadOnlyList<Mark> marks, bool isQuick = false)
    {
        IAnsiConsole console = AnsiConsole.Console;
        console.WriteLine();
        console.Write(ToTable(marks));
        int missed = marks.Count(static mark => mark.Met == false), judged = marks.Count(static mark => mark.Met is not null);
        console.MarkupLineInterpolated(CultureInfo.InvariantCulture, $"[grey]Load average at the end: {LoadAverage()}.[/]");
        if (isQuick) console.MarkupLine("[grey]A quick run: its figures prove nothing.[/]");
        if (missed > 0) console.MarkupLineInterpolated(CultureInfo.InvariantCulture, $"[red]{missed} of {judged} marks are missed.[/]");
        else if (judged > 0) console.MarkupLine("[green]Every mark is met.[/]");
        return missed == 0 ? 0 : 1;
    }

    private static Table ToTable(IEnumerable<Mark> marks)
    {
        Table table = new Table { Border = Console.IsOutputRedirected ? TableBorder.Ascii2 : TableBorder.Rounded }.BorderColor(Color.Grey);
        table.AddColumn("What");
        table.AddColumn(new TableColumn("Measured").RightAligned());
        table.AddColumn(new TableColumn("Mark").RightAligned());
        table.AddColumn("");
        foreach (Mark mark in marks)
        {
            string verdict = mark.Met switch { true => "[green]met[/]", false => "[red]missed[/]", null => "" };
            table.AddRow(Markup.Escape(mark.What), Markup.Escape(mark.Measured), Markup.Escape(mark.Wanted), verdict);
        }

        return table;
    }

    private static string LoadAverage() => File.Exists("/proc/loadavg") ? string.Join(' ', File.ReadAllText("/proc/loadavg").Split(' ')[..3]) : "unknown";
}
