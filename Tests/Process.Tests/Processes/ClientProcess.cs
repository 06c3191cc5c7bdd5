using Quorleans.Tests.Shared;

namespace Quorleans.Processes.Tests.Processes;

/// <summary>The result of a run of the client.</summary>
/// <param name="Status">Its exit status.</param>
/// <param name="Output">Its standard output.</param>
/// <param name="Error">Its standard error.</param>
internal sealed record ClientRun(int Status, string Output, string Error)
{
    /// <summary>Standard error when it is one line, as it must be.</summary>
    public string OneErrorLine => Assert.Single(Error.Split('\n', StringSplitOptions.RemoveEmptyEntries));

    // The generated method would read OneErrorLine, which throws.
    public override string ToString() => $"status {Status}: {Output}{Error}";
}

/// <summary>
/// The client. Commands for a cluster run in this process, with a connection of their own: a process for each would spend most of its time on starting. <see cref="ClientExitTests"/>
/// uses the executable.
/// </summary>
internal static class ClientProcess
{
    // On a busy machine the start of a console takes longer than its usual limit of 10 s.
    private static readonly string[] Patiently = ["--timeout", "60"];

    /// <summary>Runs a command to its end.</summary>
    public static Task<ClientRun> RunAsync(SiloSetup setup, params string[] arguments) => RunHereAsync([.. arguments, .. setup.ClientArguments, .. TimeoutFor(arguments)]);

    /// <summary>Runs a command as a process of its own.</summary>
    public static Task<ClientRun> RunProcessAsync(SiloSetup setup, params string[] arguments) => RunAsync(Programs.Client, [.. arguments, .. setup.ClientArguments, .. Patiently]);

    /// <summary>Runs the console with a script on its standard input.</summary>
    public static Task<ClientRun> RunScriptAsync(SiloSetup setup, string script) => RunAsync(Programs.Client, [.. setup.ClientArguments, .. Patiently], script);

    /// <summary>Runs a client command on a cluster.</summary>
    public static Task<ClientRun> ClientAsync(this ClusterPlaces cluster, params string[] arguments) => RunHereAsync([.. arguments, "--config", cluster.Config, .. TimeoutFor(arguments)]);

    private static string[] TimeoutFor(string[] arguments) => arguments.Contains("--timeout") ? [] : Patiently;

    /// <summary>Runs a program, such as a shell that starts the client.</summary>
    public static async Task<ClientRun> RunAsync(string program, IReadOnlyList<string> arguments, string input = "", IReadOnlyDictionary<string, string>? environment = null)
    {
        await using ChildProcess process = await ChildProcess.StartAsync(program, arguments, input, environment: environment);
        int status = await process.WaitAsync();
        return new ClientRun(status, process.Output, process.Error);
    }

    /// <summary>Runs a command in this process.</summary>
    public static async Task<ClientRun> RunHereAsync(params string[] arguments)
    {
        (int status, string output, string error) = await InProcessCli.RunAsync(arguments);
        return new ClientRun(status, output, error);
    }
}
