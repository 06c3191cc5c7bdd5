using System.CommandLine;
using Quorleans.Client.Demo;

namespace Quorleans.Client.Commands;

/// <summary><c>demo</c>: a temporary cluster that loses its leader and moves its data, without losing a write.</summary>
internal sealed class DemoCommand : ClientCommand
{
    private readonly Option<bool> _keep = new("--keep")
    {
        Description = "Keep the cluster and its dashboard running at the end, until Ctrl-C.",
    };

    public DemoCommand(ClientContext context)
        : base(context, "demo",
            "Show a cluster that loses its leader and moves its data, without losing a write.",
            "Starts three nodes in this process, on a temporary directory and free ports; write, read, load this repository's "
            + "text, stop the leader abruptly, bring it back, let two groups join and one leave under a workload, move money between groups in transactions, restart everything, read every "
            + "acknowledged write back and check what the clients saw. Exit status 1 when a write is missing, or that is not linearizable.",
            "demo", "demo --keep") => Add(_keep);

    /// <inheritdoc/>
    protected override async Task<int> ExecuteAsync(ParseResult parsed, CancellationToken cancellationToken)
    {
        DirectoryInfo directory = Directory.CreateTempSubdirectory("quorleans-demo-");
        try
        {
            await using IDemoCluster cluster = Context.DemoCluster();
            Narrator narrator = new(Output.Ansi);
            string? repository = MarkdownLines.FindRoot(Environment.CurrentDirectory, AppContext.BaseDirectory);
            Demonstration demonstration = new(cluster, narrator, Context.Time, directory.FullName, repository);
            bool whole = await demonstration.RunAsync(cancellationToken);
            string permanent = repository is null
                ? "call UseQuorleans() on your application's silo"
                : "dotnet run -c Release --project Silo";
            if (parsed.GetValue(_keep)) await KeepAsync(cluster, narrator, cancellationToken);
            else narrator.Say($"With --keep the cluster keeps running, with its dashboard. To start a permanent one: {permanent}");
            if (whole) return ExitCode.Ok;
            throw new ClientException("acknowledged writes or money are missing, or what clients saw is not linearizable; the lines above say which");
        }
        finally
        {
            Delete(directory);
        }
    }

    private static async Task KeepAsync(IDemoCluster cluster, Narrator narrator, CancellationToken cancellationToken)
    {
        narrator.Step("The cluster keeps running");
        narrator.Say($"Dashboard: {cluster.Dashboard}  Ctrl-C ends it.");
        await Task.Delay(Timeout.Infinite, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private static void Delete(DirectoryInfo directory)
    {
        try
        {
            directory.Delete(recursive: true);
        }
        catch (IOException)
        {
            // Ignore the error: the system cleans its temporary directory.
        }
    }
}
