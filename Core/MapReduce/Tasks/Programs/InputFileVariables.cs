namespace Quorleans.MapReduce.Tasks;

/// <summary>
/// The variables in which Hadoop Streaming tells a mapper its input file. They cost a process for each file, which makes a job on many
/// small files slow, and changes the output of a mapper such as <c>wc</c>. So only a program that names them gets them.
/// </summary>
internal static class InputFileVariables
{
    private const string OldName = "map_input_file", Name = "mapreduce_" + OldName, PerFileArgument = "program.per-file";
    private const int MostScriptBytes = 16 << 20;

    /// <summary>Whether the job asks for them, or else the command or a file that it names contains one of them.</summary>
    public static bool AreWantedBy(ProgramCommand command)
    {
        if (command.Environment.TryGetValue(PerFileArgument, out string? wanted)) return wanted is not ("false" or "0");
        if (command.Environment.ContainsKey(Name) || command.Environment.ContainsKey(OldName)) return false;
        IEnumerable<string> words = command.Line.Split([.. " \t\r\n'\"|&;<>()="]).Union(command.Line.Split('\'', '"'));
        return command.Line.Contains(OldName, StringComparison.Ordinal) || words.Any(word => AreIn(Path.Combine(command.Folder, word)));
    }

    /// <summary>The same command for one file.</summary>
    public static ProgramCommand AddTo(ProgramCommand command, string path) =>
        command with { Environment = new Dictionary<string, string>(command.Environment) { [Name] = path, [OldName] = path } };

    private static bool AreIn(string path)
    {
        try
        {
            // Pipes and devices, such as /dev/stdin, have no length, and must not be read.
            return File.Exists(path)
                && (File.ResolveLinkTarget(path, returnFinalTarget: true) ?? new FileInfo(path))
                    is FileInfo { Length: > 0 and <= MostScriptBytes }
                && File.ReadAllBytes(path).AsSpan().IndexOf("map_input_file"u8) >= 0;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return false;
        }
    }
}
