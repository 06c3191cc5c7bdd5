using System.Text.RegularExpressions;

namespace Quorleans.Manual.Tests;

/// <summary>A kind of command that the transcripts' test does not run. The CLI's parser still checks a command of the CLI.</summary>
/// <param name="Pattern">The beginning of the command line, as a regular expression.</param>
/// <param name="Reason">Why it cannot run there.</param>
/// <param name="Test">The test that runs such a command; null if there is none.</param>
internal sealed record NotRun(string Pattern, string Reason, string? Test)
{
    private const string Packages = "Tests/Packages/readme.sh", Guides = "Tests/Packages/guides.sh";

    public static IReadOnlyList<NotRun> All { get; } =
    [
        new("dotnet (pack|new|nuget|add|tool|build|run --project Tests)|cd ", "needs the packages and the SDK", Packages),
        new("dotnet run( --no-build|$)|openssl rand|export Orleans__|dotnet Shop", "starts the README's application", Packages),
        new("(curl|kill) .*localhost:508|good=", "needs the README's application", Packages),
        new("quorleans .*doctor --production", "needs a secret, backups and lasting folders", "Tests/Packages/start.sh"),
        new("quorleans (archive|grains history)", "needs an S3 server and a past", "Tests/Packages/archive.sh"),
        new("quorleans sql", "needs the engine's tool and the Shop", "Tests/Packages/sql.sh"),
        new("quorleans mr run .*--app bin/", "needs the template's build", Guides),
        new("Samples/cluster/cluster.sh", "publishes the server, and uses fixed ports", Guides),
        new(@"docker |kubectl |helm |(store|roll)\b|mv new.secret|quorleans --gateway localhost:30000 ", "needs a Kubernetes cluster",
            "Tests/Kubernetes/guide.sh"),
        new(@"ask\b|for n in .*RaftCluster|kill .*%[1-4]", "needs the Raft sample's processes", "Tests/Process.Tests/RaftSampleTests.cs"),
        new("dotnet run .*--project Client$|(put|locate|get) name|node st", "is the README's session with a server",
            "Tests/Process.Tests/ReadmeTests.cs"),
        new("dotnet test", "is this test", ".ci/run"),
        new("(dotnet run .* --|quorleans) demo", "takes half a minute", "Tests/Client.Tests/DemoTests.cs"),
        new(@"dotnet publish|/opt/quorleans/|dotnet run .*--project Silo", "starts a server", "Tests/Process.Tests"),
        new(@"\$EDITOR|export [A-Z_]+=", "is the user's own step", null),
        new(@"quorleans( --config \S+)?$", "reads a terminal", "Tests/Client.Tests/ConsoleTests.cs"),
        new("quorleans .*node add|quorleans (--config .* )?user", "needs a cluster of processes",
            "Tests/Client.Tests/GatewayAloneTests.cs"),
        new("Samples/cluster/make-certs.sh", "writes into the checkout", "Tests/Process.Tests/TlsTests.cs"),
        new("quorleans recover", "needs a stopped node", "Tests/Process.Tests/RecoverTests.cs"),
        new("quorleans backup .*--every", "never ends", "Tests/Client.Tests/BackupCommandTests.cs"),
        new("quorleans mr run .*--mapper 'python3", "needs Python", Guides),
        new("quorleans mr cancel", "races with the job's end", "Tests/Client.Tests/JobCommandTests.cs"),
        new("quorleans streams discard [0-9]", "needs a failing subscriber", "Tests/Client.Tests/StreamsCommandTests.cs"),
        new("quorleans events .*--follow", "never ends", "Tests/Client.Tests/EventsCommandTests.cs"),
        new("quorleans autopilot plan", "shows a repair that takes minutes", "Tests/Client.Tests/AutopilotCommandTests.cs"),
        new("quorleans grains import .*--(redis|postgres)", "needs a database server", "Tests/Client.Tests/States/Databases"),
    ];

    public static bool Has(string command) => All.Any(kind => Regex.IsMatch(command, $"^(?:{kind.Pattern})"));
}
