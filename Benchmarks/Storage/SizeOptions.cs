using System.CommandLine;
using System.Globalization;
using System.Numerics;
using Spectre.Console;

namespace Quorleans.Benchmarks.Storage;

/// <summary>Options and checks that <c>capacity</c> and <c>storage</c> share.</summary>
internal static class SizeOptions
{
    public static Option<double> Gigabytes() => Number("--gigabytes", "GB", 10.0, 0.01, 1000, "The size of all values on the node.");

    public static Option<int> Heap() => Number("--heap", "MiB", 1024, 128, 1 << 20, "The limit of that node's heap.");

    /// <summary>An option whose value has a range.</summary>
    public static Option<T> Number<T>(string name, string helpName, T usual, T least, T most, string description)
        where T : struct, INumber<T> => new(name)
    {
        Description = description,
        HelpName = helpName,
        DefaultValueFactory = _ => usual,
        CustomParser = argument =>
        {
            if (T.TryParse(argument.Tokens[0].Value, CultureInfo.InvariantCulture, out T number) && number >= least && number <= most)
                return number;
            argument.AddError(FormattableString.Invariant($"{name} must be a number from {least} to {most}."));
            return usual;
        },
    };

    /// <summary>Checks the free space before minutes are spent, and prints the problem.</summary>
    /// <param name="folder">The folder for the data.</param>
    /// <param name="dataBytes">The keys and values that are in it at the same time.</param>
    public static bool HasRoom(DirectoryInfo folder, double dataBytes)
    {
        double needed = (2.5 * dataBytes / 1e9) + 0.5, free = new DriveInfo(folder.FullName).AvailableFreeSpace / 1e9;
        if (free < needed)
            Fail($"{folder.Parent} has {free:F1} GB free, and the run needs {needed:F1} GB. Choose a --folder, or less data.");
        return free >= needed;
    }

    public static void Say(FormattableString text) => AnsiConsole.Console.MarkupLine($"[grey]{Escape(text)}[/]");

    public static void Fail(FormattableString text) => AnsiConsole.Console.MarkupLine($"[red]{Escape(text)}[/]");

    private static string Escape(FormattableString text) => Markup.Escape(FormattableString.Invariant(text));
}
