using System.Text;
using Quorleans.Client;

namespace Quorleans.Tests.Shared;

/// <summary>Runs the CLI in the tests' process, with a connection of its own. A process would spend seconds on its start.</summary>
internal static class InProcessCli
{
    /// <summary>Runs one command.</summary>
    /// <param name="words">The command line.</param>
    /// <param name="input">Its standard input.</param>
    /// <param name="terminalWidth">The columns of its standard output; null for a pipe.</param>
    public static async Task<(int Status, string Output, string Error)> RunAsync(
        IReadOnlyList<string> words, string input = "", int? terminalWidth = null)
    {
        using MemoryStream printed = new();
        using StringWriter error = new();
        using ClientOutput output = new(printed, error, isTerminal: terminalWidth is not null) { Width = () => terminalWidth ?? 0 };
        await using SharedConnector connector = new(new OrleansConnector());
        using Interrupts interrupts = Interrupts.None();
        ClientContext context = new()
        {
            Output = output, Connector = connector, NodeAdmin = static endpoint => new HttpNodeAdmin(endpoint),
            DemoCluster = static () => new Client.Demo.EmbeddedDemoCluster(), Input = () => new MemoryStream(Encoding.UTF8.GetBytes(input)),
        };
        int status = await new ClientApplication(context).RunCommandAsync(words, interrupts);
        return (status, Encoding.UTF8.GetString(printed.ToArray()), error.ToString());
    }
}
