using System.Text.RegularExpressions;

namespace Quorleans.MapReduce.Jobs;

/// <summary>Names a job's application for display.</summary>
internal static partial class JobNames
{
    /// <summary>The application of all jobs that run programs, and its arguments with their commands.</summary>
    public const string Programs = "program:", Mapper = "program.mapper", Reducer = "program.reducer";

    /// <summary>
    /// The application, or the program of a script job: <c>map.py</c> for <c>python3 map.py --token 1</c>. Pages show this name without a
    /// login, so it has neither the arguments nor the variables of a command.
    /// </summary>
    public static string Of(JobSpec spec)
    {
        if (spec.Application != Programs) return spec.Application;
        Match command = Command().Match(Argument(spec, Mapper) ?? Argument(spec, Reducer) ?? "");
        return command.Success ? Path.GetFileName(command.Groups["name"].Value) : "script";
    }

    private static string? Argument(JobSpec spec, string name)
    {
        foreach ((string key, string value) in spec.Arguments)
        {
            if (key == name) return value;
        }

        return null;
    }

    // A group that matches twice has its last value, so a script replaces its interpreter.
    [GeneratedRegex("""
        ^\s* (?> \w+= (?: '[^']*' | "[^"\\]*" | [\w./:,-] )* \s+ )*                           # variables
        (?: (?<name>[\w./\\:~+-]+) | ['"] (?<name>[\w./\\:~+ -]+) ['"] ) (?= [\s;|<>] | $ )   # the program
        (?: (?:\s+-[uf])? \s+ ['"]? (?<name>[\w./\\:~+-]+\.(?:py|sh|awk|js|mjs|rb|pl|php|R|ps1|dll)) (?= [\s'"] | $ ) )?
        """, RegexOptions.IgnorePatternWhitespace)]
    private static partial Regex Command();
}
