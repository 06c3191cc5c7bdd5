using System.CommandLine;
using System.CommandLine.Help;
using Quorleans.Client.Commands;
using Quorleans.Client.Demo;
using Quorleans.Client.Interactive;
using Quorleans.Client.Usage;

namespace Quorleans.Client;

/// <summary>The program: one command tree for the shell's command line and for the console's lines.</summary>
internal sealed class ClientApplication
{
    // Values may begin with any character, such as '@' and '-'. They are neither expanded nor split.
    private static readonly ParserConfiguration Parsing = new() { ResponseFileTokenReplacer = null, EnablePosixBundling = false };

    private readonly ClientContext _context;
    private readonly RootCommand _root;

    public ClientApplication(ClientContext context)
    {
        _context = context;
        GlobalOptions options = context.Options;
        _root = new RootCommand(
            "Quorleans keeps the state of an Orleans application inside its silos, without a database. This CLI reads, queries and "
            + "restores that state, and checks the cluster.")
        {
            options.Gateway, options.ClusterId, options.Http, options.Config, options.Json, options.Timeout,
            options.SecretFile, options.TlsAuthority, options.TlsCertificate, options.TlsKey,
        };

        Groups = CommandGroup.All(context);
        foreach (Command command in Groups.SelectMany(static group => group.Commands)) _root.Add(command);

        // The library's own option also accepts /h and /?, which are valid values.
        _root.Options.Remove(_root.Options.OfType<HelpOption>().Single());
        HelpWithExamples help = new(Groups, Math.Min(120, context.Output.Ansi.Profile.Width));
        _root.Options.Add(new HelpOption("--help", "-h") { Recursive = true, Action = help });
        _root.Directives.Clear();

        // Never invoked, because a command line without a command starts the console.
        _root.SetAction(_ => ExitCode.Ok);
    }

    /// <summary>The commands by task.</summary>
    public IReadOnlyList<CommandGroup> Groups { get; }

    /// <summary>The commands.</summary>
    public IEnumerable<Command> Commands => _root.Subcommands;

    /// <summary>Runs the program with the arguments of this process.</summary>
    /// <returns>The exit status.</returns>
    public static async Task<int> RunAsync(string[] args)
    {
        TerminalEncoding.Install();
        using ClientOutput output = ClientOutput.OfProcess();
        await using SharedConnector connector = new(new OrleansConnector());
        ClientContext context = new()
        {
            Output = output,
            Connector = connector,
            NodeAdmin = endpoint => new HttpNodeAdmin(endpoint),
            DemoCluster = () => new EmbeddedDemoCluster(),
        };
        context.Options.DefaultConfig = Environment.GetEnvironmentVariable(GlobalOptions.ConfigVariable);
        using Interrupts interrupts = Interrupts.OfProcess();
        ClientApplication application = new(context);
        return await FailureReport.GuardAsync(output, outcomeHint: null, () =>
        {
            ShellArguments.CheckUtf8(args, ShellArguments.ReadProcessCommandLine);
            return application.RunAsync(args, interrupts);
        });
    }

    /// <summary>Runs a command line of the shell; without a command, the console.</summary>
    public async Task<int> RunAsync(IReadOnlyList<string> args, Interrupts interrupts)
    {
        ParseResult parsed = _root.Parse(args, Parsing);
        if (!MeansConsole(parsed)) return await InvokeAsync(parsed, args, quoted: [], interrupts);

        _context.Options.TakeDefaults(parsed);
        CommandConsole console = new(_context, this, interrupts);
        return Console.IsInputRedirected
            ? await console.RunScriptAsync(Console.OpenStandardInput())
            : await console.RunTerminalAsync();
    }

    /// <summary>Parses a command line, and runs nothing.</summary>
    public ParseResult Parse(IReadOnlyList<string> words) => _root.Parse(words, Parsing);

    /// <summary>Runs one command, but not the console.</summary>
    /// <param name="words">The command line.</param>
    /// <param name="interrupts">Cancels the command.</param>
    /// <param name="quoted">The words that the user has quoted in the console.</param>
    public Task<int> RunCommandAsync(IReadOnlyList<string> words, Interrupts interrupts, string[]? quoted = null)
    {
        ParseResult parsed = _root.Parse(words, Parsing);
        return InvokeAsync(MeansConsole(parsed) ? _root.Parse(["--help"], Parsing) : parsed, words, quoted ?? [], interrupts);
    }

    // Options alone; --help and --version have actions of their own.
    private bool MeansConsole(ParseResult parsed) => parsed.Errors.Count == 0 && parsed.Action == _root.Action;

    private async Task<int> InvokeAsync(ParseResult parsed, IReadOnlyList<string> words, string[] quoted, Interrupts interrupts)
    {
        ClientOutput output = _context.Output;
        string? problem = StrayOptions.Find(parsed, words, quoted) ?? UsageErrors.Find(parsed);
        if (problem is not null && parsed.Action is not HelpWithExamples)
        {
            output.WriteError(problem);
            return ExitCode.Usage;
        }

        _context.Interrupts = interrupts;
        using Interrupts.Scope scope = interrupts.Begin();
        int status = await parsed.InvokeAsync(
            new InvocationConfiguration
            {
                Output = output.Out,
                Error = output.Error,
                EnableDefaultExceptionHandler = false,
                ProcessTerminationTimeout = null,
            },
            scope.Token);
        return status;
    }
}
