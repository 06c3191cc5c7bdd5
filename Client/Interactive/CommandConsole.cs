using System.Text;
using System.Text.Unicode;
using Spectre.Console;

namespace Quorleans.Client.Interactive;

/// <summary>Reads command lines and runs them: from a terminal with a prompt, or from a pipe as a script.</summary>
internal sealed class CommandConsole(ClientContext context, ClientApplication application, Interrupts interrupts)
{
    private const string Prompt = "quorleans> ";
    private const int ScriptLineBytesMax = 4 * 1024 * 1024;

    private const string Introduction = """
        Quorleans. Type a command, such as: put greeting hello
        Tab completes, `help` lists the commands, `exit` or Ctrl-D leaves.
        """;

    private ClientOutput Output => context.Output;

    /// <summary>Reads from the terminal until <c>exit</c> or Ctrl-D.</summary>
    /// <returns>Always 0, because each line has printed its own outcome.</returns>
    public async Task<int> RunTerminalAsync()
    {
        CommandHistory history = new(CommandHistory.DefaultFile());
        LineCompleter completer = new(context, application);

        // The editor blocks its thread while it waits for keys, so it may also block for a completion.
        LineEditor editor = new(
            ReadKey, Output.Out, () => Console.WindowWidth, history, text => completer.CompleteAsync(text).GetAwaiter().GetResult(),
            TerminalInput.ArrivesAtConsole);
        string style = Output.Ansi.Profile.Capabilities.ColorSystem == ColorSystem.NoColors ? "" : "\x1b[1;36m";
        Output.Out.WriteLine(Introduction);
        while (true)
        {
            Console.TreatControlCAsInput = true;
            string? line = editor.Read(Prompt, style);

            // While a command runs Ctrl-C is a signal again, and cancels it.
            Console.TreatControlCAsInput = false;
            if (line is null) return ExitCode.Ok;
            if (string.IsNullOrWhiteSpace(line)) continue;
            history.Add(line);
            if (await RunLineAsync(line) is null) return ExitCode.Ok;
            if (context.LastRead.IsCompleted) continue;

            // An interrupted command still reads the terminal, and would take the next line.
            Output.Error.WriteLine("Press Enter to continue.");
            await context.LastRead.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <summary>Reads lines of UTF-8 until the end, <c>exit</c> or an interruption. A line that fails does not stop the next.</summary>
    /// <returns>The status of the first line that failed, or 0.</returns>
    public async Task<int> RunScriptAsync(Stream input)
    {
        context.Input = null;
        int first = ExitCode.Ok;
        int number = 0;
        await foreach (byte[] bytes in ScriptLines.ReadAsync(input, "the script", ScriptLineBytesMax))
        {
            Output.ErrorPrefix = $"line {++number}: ";
            int? status = Utf8.IsValid(bytes) ? await RunLineAsync(Encoding.UTF8.GetString(bytes)) : RefuseBytes(bytes);
            if (status is null) break;
            if (first == ExitCode.Ok) first = status.Value;
            // Ctrl-C and SIGTERM mean the script, not only its current line.
            if (interrupts.HaveOccurred) break;
        }

        return first;
    }

    /// <summary>Runs one line.</summary>
    /// <returns>Its status, or null when it ends the console.</returns>
    public async Task<int?> RunLineAsync(string line)
    {
        if (!CommandLineSplitter.TryRead(line, out List<Word> typed, out string? problem))
        {
            Output.WriteError(problem);
            return ExitCode.Usage;
        }

        foreach (Word word in typed.Where(static word => word.IsAmbiguous)) Output.WriteWarning(word.Warning);
        string[] words = [.. typed.Select(static word => word.Text)];
        string[] quoted = [.. typed.Where(static word => word.IsQuoted).Select(static word => word.Text)];

        // A pasted command begins with the program's name.
        if (words is ["quorleans", _, ..]) words = words[1..];
        if (words.Length == 0) return ExitCode.Ok;
        if (words is ["exit"] or ["quit"]) return null;
        if (words is ["help"]) return ListCommands();
        if (words is ["help", "quoting"]) return ExplainQuoting();
        return await application.RunCommandAsync(words[0] == "help" ? HelpFor(words[1..]) : words, interrupts, quoted);
    }

    // With --help, a mistyped command would get the list of all commands, and no suggestion.
    private string[] HelpFor(string[] words) =>
        application.Commands.Any(command => command.Name == words[0]) ? [.. words, "--help"] : [words[0]];

    private int ExplainQuoting()
    {
        Output.Out.WriteLine(CommandLineSplitter.Rules);
        return ExitCode.Ok;
    }

    private int ListCommands()
    {
        CommandGroup.Write(Output.Out, application.Groups, Output.Ansi.Profile.Width);
        Output.Out.WriteLine("help COMMAND explains a command. Ctrl-C cancels one. exit or Ctrl-D leaves.");
        return ExplainQuoting();
    }

    /// <summary>Reads a key without echo; null at the end of input.</summary>
    public static ConsoleKeyInfo? ReadKey()
    {
        try
        {
            return Console.ReadKey(intercept: true);
        }
        catch (InvalidOperationException)
        {
            // The terminal went away.
            return null;
        }
    }

    private int RefuseBytes(byte[] bytes)
    {
        Output.WriteError($"not valid UTF-8: {TextEscaper.Quote(bytes)}");
        return ExitCode.Usage;
    }
}
