using Quorleans.Clerk;
using Quorleans.Hosting;

namespace Quorleans.Client.Tests;

/// <summary>Commands that look at all keys, against a real cluster: only a real Clerk hides reserved keys.</summary>
[Slow]
public sealed class ReservedKeyTests : IDisposable
{
    private const string State = "$grains/{shop/counter/a}/c";
    private readonly string _folder = Directory.CreateTempSubdirectory("quorleans-client-").FullName;
    private string _gateway = "";

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public async Task RestoreAndExport_SeeGrainStates_WhenTheStoreHasNoOtherKeys()
    {
        CancellationToken cancel = TestContext.Current.CancellationToken;
        await using EmbeddedCluster cluster = new(
            new EmbeddedClusterOptions { DataDirectory = Path.Combine(_folder, "data"), Nodes = 1, SiloPort = 0, GatewayPort = 0 });
        await cluster.StartAsync(cancel);
        _gateway = cluster.Gateways[0].ToString();
        ConnectOptions options = new() { Gateways = _gateway, Timeout = TimeSpan.FromMinutes(2) };
        await using ICluster connected = await new OrleansConnector().ConnectAsync(options, cancel);
        IClerk store = connected.Clerk.ForSystemKeys();
        string backup = Path.Combine(_folder, "monday.qbackup");
        await store.PutAsync(State, "monday", cancel);
        Assert.Equal(0, (await RunAsync("backup", backup)).Status);
        await store.PutAsync(State, "friday", cancel);

        (int status, _, string error) = await RunAsync("restore", backup);
        Assert.Equal((ExitCode.Usage, "friday"), (status, await store.GetStringAsync(State, cancel)));
        Assert.Contains($"the store is not empty; the first is \"{State}\"", error, StringComparison.Ordinal);

        Assert.Equal((0, $"{{\"key\":\"{State}\",\"value\":\"friday\"}}\n", ""), await RunAsync("export", "--prefix", "$grains/"));
        (status, string lines, error) = await RunAsync("export");
        Assert.Equal((0, ""), (status, lines));
        Assert.StartsWith("1 reserved keys, such as grain states, are not exported", error, StringComparison.Ordinal);

        // Records that no backup contains do not count, and do not hide the keys after them.
        await store.DeleteAsync(State, cancel);
        foreach (string key in (string[])["$members/{a}/1", "$mr-jobs/{1}", "$mr/{1}/owner", "$mr/{2}/owner", "$reminders/{a}/1"])
            await store.PutAsync(key, "x", cancel);
        Assert.Contains("the first is \"$reminders/{a}/1\"", (await RunAsync("restore", backup)).Error, StringComparison.Ordinal);
        await store.DeleteAsync("$reminders/{a}/1", cancel);
        Assert.Equal(0, (await RunAsync("restore", backup)).Status);
        Assert.Equal("monday", await store.GetStringAsync(State, cancel));

        await store.PutAsync("$5", "price", cancel);
        Assert.Contains("Name a range without reserved keys", (await RunAsync("del", "--prefix", "$")).Error, StringComparison.Ordinal);
        Assert.Equal("monday", await store.GetStringAsync(State, cancel));
    }

    private async Task<(int Status, string Out, string Error)> RunAsync(params string[] arguments)
    {
        using MemoryStream lines = new();
        using StringWriter error = new();
        using ClientOutput output = new(lines, error, false);
        ClientApplication console = new(new ClientContext
        {
            Output = output, Connector = new OrleansConnector(), NodeAdmin = static _ => throw new NotSupportedException(),
            DemoCluster = static () => throw new NotSupportedException(),
        });
        int status = await console.RunCommandAsync([.. arguments, "--gateway", _gateway, "--timeout", "120"], Interrupts.None());
        return (status, System.Text.Encoding.UTF8.GetString(lines.ToArray()), error.ToString());
    }
}
