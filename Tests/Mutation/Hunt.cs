using System.Diagnostics;
using System.Globalization;
using Quorleans.Tests.Shared.Processes;

namespace Quorleans.Mutation;

/// <summary>The result of a hunt.</summary>
/// <param name="Found">Whether the mutant was found.</param>
/// <param name="By">The invariant, promise or scenario that found it.</param>
/// <param name="Needed">The number of seeds or points until then.</param>
/// <param name="Took">Its duration.</param>
internal sealed record Catch(bool Found, string By, long Needed, TimeSpan Took);

/// <summary>Runs one of the programs that hunt, with assemblies of a mutant in place of the product's.</summary>
internal sealed class Hunt(string root, int seeds, TimeSpan limit)
{
    private volatile Process? _running;

    /// <summary>Ends the program that hunts now, if one does.</summary>
    internal void End() => _running?.Kill(entireProcessTree: true);

    /// <summary>The simulator, seed after seed.</summary>
    internal Catch Simulation(string mutant, string profile = "full") => Seeds("Simulation", mutant, "--profile", profile);

    /// <summary>The generated grain programs, seed after seed.</summary>
    internal Catch Programs(string mutant) => Seeds("GrainPrograms", mutant);

    private Catch Seeds(string project, string mutant, params string[] options)
    {
        string assembly = $"Quorleans.{project}";
        (int status, string output, TimeSpan took) = Run(project, assembly, mutant, ["--seeds", $"1-{seeds}", "--quiet", .. options]);
        string[] words = Last(output).Split(' ', 4);
        if (status == 1 && words is ["violation", var runs, var seed, var invariant])
        {
            RequireControlPasses($"Seed {seed}", project, mutant, ["--seed", seed, "--quiet", .. options]);
            return new Catch(true, $"{invariant} (seed {seed})", long.Parse(runs, CultureInfo.InvariantCulture), took);
        }

        if (words is ["undecided", _, var open]) return new Catch(false, $"the history of seed {open} is undecided", seeds, took);
        return NotCaught(status, words[0] == "ok", output, seeds, took);
    }

    /// <summary>The sweep of crash points, then that of failing writes and syncs.</summary>
    internal Catch CrashPoints(string mutant)
    {
        Catch last = null!;
        foreach (string[] arguments in (string[][])[["--quiet", "--stride", "11"], ["faults", "--quiet", "--stride", "3"]])
        {
            (int status, string output, TimeSpan took) = Run("CrashPoints", "Quorleans.CrashPoints", mutant, arguments);
            string[] words = Last(output).Split(' ', 3);
            if (status == 1 && words is ["violation", var points, var promise]) return new Catch(true, promise, long.Parse(points, CultureInfo.InvariantCulture), took);
            last = NotCaught(status, words[0] == "ok", output, words.Length > 1 && long.TryParse(words[1], out long run) ? run : 0, took);
            if (last.Found) return last;
        }

        return last;
    }

    /// <summary>The labs' scenarios whose names begin so.</summary>
    internal Catch Labs(string mutant, IReadOnlyList<string> names)
    {
        string[] arguments = ["run", "--seeds", "1-20", "--lab", .. names];
        (int status, string output, TimeSpan took) = Run("Labs", "Quorleans.Labs", mutant, arguments);
        string[] failed = [.. output.Split('\n').Where(static line => line.StartsWith("FAIL ", StringComparison.Ordinal)).Select(static line => line["FAIL ".Length..].Trim().Split(' ')[0])];
        if (status != 1 || failed.Length == 0) return NotCaught(status, isOk: true, output, 20, took);
        RequireControlPasses($"The run of {string.Join(", ", failed)}", "Labs", mutant, ["run", "--seeds", "1-20", "--lab", .. failed]);
        return new Catch(true, string.Join(", ", failed), failed.Length, took);
    }

    /// <summary>Runs the tests of one class: of <c>Tests/Raft.Tests</c>, or of another project if its name and a slash precede the class.</summary>
    internal Catch Tests(string mutant, string @class)
    {
        int slash = @class.IndexOf('/', StringComparison.Ordinal);
        (string project, string name) = slash < 0 ? ("Raft.Tests", @class) : (@class[..slash], @class[(slash + 1)..]);
        string assembly = $"Quorleans.{project}";
        // The root namespace of a test project may differ from its name.
        string[] filter = name.Contains('.', StringComparison.Ordinal) ? ["-method", $"*.{name}*"] : ["-class", $"*.{name}"];
        string[] arguments = [.. filter, "-noLogo", "-noColor"];
        (int status, string output, TimeSpan took) = Run(project, assembly, mutant, arguments);
        string[] failed = [.. output.Split('\n').Select(static line => line.Trim()).Where(static line => line.EndsWith(" [FAIL]", StringComparison.Ordinal)).Select(NameOf)];
        if (output.Contains("Total: 0", StringComparison.Ordinal)) throw new MutationException($"Tests/{project} has no class {name} with tests.");
        if (status != 1 || failed.Length == 0) return NotCaught(status, isOk: true, output, 0, took);
        RequireControlPasses(@class, project, mutant, arguments);
        return new Catch(true, string.Join(", ", failed.Distinct().Take(3)), failed.Length, took);
    }

    // A failure that also occurs without the mutant proves nothing, so the failed check runs again without it.
    private void RequireControlPasses(string check, string project, string mutant, IReadOnlyList<string> arguments)
    {
        (int status, string output, _) = Run(project, $"Quorleans.{project}", Path.Combine(mutant, "control"), arguments);
        if (status == Hung)
            throw new MutationException($"{check} has not ended within {limit} without a mutant. Raise --minutes, or use an idle machine.");
        if (status != 0) throw new MutationException($"{check} fails without any mutant too: mend that first. Its output:\n{output}");
    }

    // The distinguishing part of "Quorleans.Raft.Tests.TranscriptTests.OutputIsAsWritten(name: "figure-8") [FAIL]": the transcript, or the method.
    private static string NameOf(string line)
    {
        int quote = line.IndexOf("(name: \"", StringComparison.Ordinal);
        return quote >= 0 ? line[(quote + 8)..line.IndexOf('"', quote + 8)] : line.Split(' ', '(')[0].Split('.')[^1];
    }

    // Any other failure counts as a find, too, unless the program could not start. A timeout proves nothing, because many seeds take long.
    private static Catch NotCaught(int status, bool isOk, string output, long needed, TimeSpan took)
    {
        if (status == 0 && isOk) return new Catch(false, "", needed, took);
        if (status == Hung) return new Catch(false, "no end within the time", needed, took);
        string why = output.Split('\n').FirstOrDefault(static line => line.Contains("Exception", StringComparison.Ordinal) || line.Contains("overflow", StringComparison.Ordinal))?.Trim() ?? Last(output);
        if (why.Contains("TypeLoad", StringComparison.Ordinal) || why.Contains("MissingMethod", StringComparison.Ordinal) || why.Contains("FileNotFound", StringComparison.Ordinal))
            throw new MutationException($"The hunt could not begin: {why}");
        return new Catch(true, $"the process ended with {status}: {why}", needed, took);
    }

    private const int Hung = -1;

    private (int Status, string Output, TimeSpan Took) Run(string project, string assembly, string mutant, IReadOnlyList<string> arguments)
    {
        string place = Path.Combine(mutant, project);
        string built = Path.Combine(root, "Tests", project, "bin", "Release", "net11.0");
        if (!File.Exists(Path.Combine(built, assembly + ".dll"))) throw new MutationException($"{built} is not built; run the gate with -c Release.");
        Directory.CreateDirectory(place); // and with it the mutant's folder, which is empty for a control
        foreach (string file in Directory.EnumerateFiles(built)) File.Copy(file, Path.Combine(place, Path.GetFileName(file)), overwrite: true);
        CopyData(Path.Combine(root, "Tests", project, "testdata"), Path.Combine(place, "testdata"));
        foreach (string file in Directory.EnumerateFiles(mutant, "*.dll"))
            if (File.Exists(Path.Combine(place, Path.GetFileName(file)))) File.Copy(file, Path.Combine(place, Path.GetFileName(file)), overwrite: true);
        ProcessStartInfo start = new("dotnet", [Path.Combine(place, assembly + ".dll"), .. arguments]) { RedirectStandardOutput = true, RedirectStandardError = true };
        start.Environment["QUORLEANS_THOROUGH"] = "1";
        Stopwatch clock = Stopwatch.StartNew();
        using Process process = Process.Start(start)!;
        using IDisposable guard = ExitGuard.Add(string.Create(CultureInfo.InvariantCulture, $"kill -9 {process.Id}"));
        Task<string> output = process.StandardOutput.ReadToEndAsync(), errors = process.StandardError.ReadToEndAsync();
        _running = process;
        bool ended = process.WaitForExit(limit);
        if (!ended) process.Kill(entireProcessTree: true);
        process.WaitForExit();
        _running = null;
        string text = output.Result + errors.Result;
        return (ended ? process.ExitCode : Hung, text, clock.Elapsed);
    }

    private static void CopyData(string from, string to)
    {
        if (!Directory.Exists(from)) return;
        Directory.CreateDirectory(to);
        foreach (string file in Directory.EnumerateFiles(from)) File.Copy(file, Path.Combine(to, Path.GetFileName(file)), overwrite: true);
    }

    private static string Last(string output) => output.TrimEnd().Split('\n')[^1].Trim();
}
