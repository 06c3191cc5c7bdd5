using Quorleans.Processes.Tests.Processes;
using Quorleans.Tests.Shared;

namespace Quorleans.Processes.Tests;

/// <summary>Invalid configurations and options of the silo executable: status 2, one line, nothing created.</summary>
public sealed class ClusterConfigurationTests : IDisposable
{
    private const string Good = """{ "cluster": "c", "nodes": [ { "name": "n1", "silo": 20001, "gateway": 20002, "http": 20003, "peer": 20004 } ] }""";
    private readonly TestDirectory _data = TestDirectory.OnDisk();

    public void Dispose() => _data.Dispose();

    [Theory]
    [InlineData(Good, "n7", "no node 'n7'|The nodes are n1")]
    [InlineData("{\n  \"cluster\": \"c\",\n  \"nodes\": [ }", "n1", "line 3")]
    [InlineData("{ \"cluster\": \"c\", \"nodes\": [ { \"name\": \"n1\", \"silo\": 20001, \"gateway\": 20001, \"http\": 20003, \"peer\": 20004 } ] }", "n1", "127.0.0.1:20001 to both \"silo\" of node 'n1' and \"gateway\" of node 'n1'")]
    public async Task Node_Refuses_AWrongConfiguration(string json, string node, string expected)
    {
        string path = Path.Combine(_data.Path, "cluster.json");
        await File.WriteAllTextAsync(path, json);
        await RefusesHereAsync(["--config", path, "--node", node], expected);
        Assert.Equal([path], Directory.EnumerateFileSystemEntries(_data.Path));
    }

    [Fact]
    public async Task Node_Refuses_OptionsThatDoNotFit()
    {
        string path = Path.Combine(_data.Path, "cluster.json");
        await RefusesHereAsync(["--config", path, "--node", "n1"], $"'{path}' does not exist");
        await File.WriteAllTextAsync(path, Good);
        await RefusesHereAsync(["--config", path], "--config needs --node");
        await RefusesHereAsync(["--node", "n1"], "--node needs --config");
        await RefusesHereAsync(["--config", path, "--node", "n1", "--http", "8080"], "--http belongs to an embedded cluster");

        using SilentPorts silent = new(4);
        string gateway = silent.AddressOf(1);
        await File.WriteAllTextAsync(path, Enumerable.Range(0, 4).Aggregate(Good, (text, i) => text.Replace($"2000{i + 1}", $"{silent[i]}", StringComparison.Ordinal)));
        ClientRun both = await ClientProcess.RunHereAsync("get", "k", "--config", path, "--gateway", gateway);
        Assert.Equal(2, both.Status);
        Assert.Contains("--gateway: --config", both.OneErrorLine, StringComparison.Ordinal);
        ClientRun down = await ClientProcess.RunHereAsync("get", "k", "--config", path);
        Assert.Equal(1, down.Status);
        Assert.Contains(gateway, down.OneErrorLine, StringComparison.Ordinal);
    }

    [Theory, Slow]
    [InlineData("Quorleans__MapReduce__OutputRoot", "/x", "'Quorleans:MapReduce:OutputRoot'; did you mean OutputRoots?")]
    [InlineData("Quorleans__MapReduce__OutputRoots", "/x", "'Quorleans:MapReduce:OutputRoots' is a list")]
    [InlineData("Quorleans__MapReduce__OutputRoots__0", "", "Quorleans__MapReduce__OutputRoots__0 is empty")]
    [InlineData("Quorleans__MapReduce__Workers__Slotz", "1", "did you mean Slots?")]
    [InlineData("QUORLEANS__REPLICA", "1", "did you mean Replicas?")]
    [InlineData("Quorleans__Backup__Interval", "24:00:00", "Write 1.00:00:00 for 24 hours")]
    [InlineData("Quorleans__Nodes", "many", "The configuration is wrong")]
    public async Task Silo_Refuses_SettingsThatNothingReads(string name, string value, string expected) =>
        await RefusesAsync(expected, new Dictionary<string, string> { [name] = value });

    [Theory, Slow]
    [InlineData("{\n \"Quorleans\": { \"Nodes\": 1, }\n \"x\": 1 }", "line 3")]
    [InlineData("{ \"Quorleans\": { \"MapReduce\": { \"InputRoot\": [] } } }", "did you mean InputRoots?")]
    [InlineData("", "appsettings.json")]
    public async Task Silo_Refuses_ASettingsFileThatIsWrong(string json, string expected)
    {
        await File.WriteAllTextAsync(Path.Combine(_data.Path, "appsettings.json"), json);
        await RefusesAsync(expected);
    }

    // Settings come from the environment and the working directory, which only a process of its own can have.
    private async Task RefusesAsync(string expected, IReadOnlyDictionary<string, string>? environment = null)
    {
        await using ChildProcess silo = await ChildProcess.StartAsync(Programs.Silo, [], environment: environment, folder: _data.Path);
        AssertRefused(await silo.WaitAsync(), silo.Error.Split('\n', StringSplitOptions.RemoveEmptyEntries), expected);
    }

    private static async Task RefusesHereAsync(string[] arguments, string expected)
    {
        (int status, string[] lines) = await HostedSilo.RunRefusedAsync(arguments);
        AssertRefused(status, lines, expected);
    }

    private static void AssertRefused(int status, string[] lines, string expected)
    {
        string line = Assert.Single(lines);
        Assert.True(status == 2, $"Status {status}: {line}");
        foreach (string text in expected.Split('|')) Assert.Contains(text, line, StringComparison.Ordinal);
    }
}
