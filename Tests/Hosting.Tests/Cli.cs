using Quorleans.Tests.Shared;

namespace Quorleans.Hosting.Tests;

/// <summary>The CLI works on the silos of an application, whatever ids these have.</summary>
internal static class Cli
{
    /// <summary>Runs a command in this process.</summary>
    /// <param name="gateway">The port of a silo's gateway.</param>
    /// <param name="arguments">The command.</param>
    public static Task<(int Status, string Output, string Error)> RunAsync(int gateway, params string[] arguments) =>
        InProcessCli.RunAsync([.. OptionsFor(gateway), .. arguments]);

    /// <summary>Runs a command as a process, which has none of the assemblies that the tests load.</summary>
    public static async Task<(int Status, string Output, string Error)> RunProcessAsync(int gateway, params string[] arguments)
    {
        await using ChildProcess cli = await ChildProcess.StartAsync(Programs.Client, [.. OptionsFor(gateway), .. arguments]);
        return (await cli.WaitAsync(), cli.Output, cli.Error);
    }

    // On a busy machine, connecting takes longer than the usual limit of 10 s.
    private static string[] OptionsFor(int gateway) =>
        ["--timeout", "60", "--gateway", FormattableString.Invariant($"127.0.0.1:{gateway}")];
}
