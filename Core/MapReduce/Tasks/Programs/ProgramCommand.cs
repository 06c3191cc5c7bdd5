using System.Diagnostics;

namespace Quorleans.MapReduce.Tasks;

/// <summary>A command line of the user's.</summary>
/// <param name="Role">Its role, such as <c>mapper</c>.</param>
/// <param name="Line">The command, for the system's shell.</param>
/// <param name="Folder">The working directory.</param>
/// <param name="Environment">Additional environment variables.</param>
/// <param name="MemoryBytes">The maximum memory of the command and all processes that it starts. Null for the limit of the worker process, or no limit outside
/// of one.</param>
internal sealed record ProgramCommand(string Role, string Line, string Folder, IReadOnlyDictionary<string, string> Environment, long? MemoryBytes)
{
    // A small input fits into the pipe, so no write fails if the program dies early. An outer shell looks for the rest.
    private const string ReportUnread = $"/bin/sh -c \"$1\"; set -- $?; read -r _ && echo {ProgramMessages.Unread} >&2; exit $1";

    /// <summary>Starts it with all three standard streams redirected.</summary>
    /// <exception cref="IOException">Its folder does not exist.</exception>
    /// <exception cref="System.ComponentModel.Win32Exception">There is no shell.</exception>
    /// <exception cref="InvalidOperationException">The shell cannot run the command.</exception>
    public Process Start()
    {
        if (!Directory.Exists(Folder)) throw new DirectoryNotFoundException($"its folder {Folder} does not exist on this machine; start the job from a folder that the nodes share");
        ProcessStartInfo start = ShellFor(Line, OperatingSystem.IsWindows());
        start.WorkingDirectory = Folder;
        start.RedirectStandardInput = start.RedirectStandardOutput = start.RedirectStandardError = true;
        ChildEnvironment.RemoveSecrets(start.Environment);
        foreach ((string name, string value) in Environment) start.Environment[name] = value;
        return Process.Start(start)!;
    }

    /// <summary>The shell's program and arguments for a command.</summary>
    /// <exception cref="InvalidOperationException">The shell cannot run the command.</exception>
    public static ProcessStartInfo ShellFor(string line, bool isWindows)
    {
        if (!isWindows) return new ProcessStartInfo("/bin/sh", ["-c", ReportUnread, "/bin/sh", line]);
        line = line.Trim();
        if (line.AsSpan().ContainsAny('\r', '\n'))
            throw new InvalidOperationException("cmd.exe would run only its first line; join the lines with &&, or put them into a script");

        // A list of arguments would escape quotes with backslashes, which cmd.exe does not know.
        // With /s it removes the outer quotes and takes the rest as it is.
        return new ProcessStartInfo("cmd.exe", $"/d /s /c \"{line}\"");
    }

    /// <inheritdoc/>
    public override string ToString() => $"the {Role} `{Line}`";
}
