using System.Text.Json;
using Quorleans.Client.Tests.Fakes;
using Quorleans.GrainInterfaces;

namespace Quorleans.Client.Tests;

public sealed class AutopilotCommandTests : IDisposable
{
    private readonly ClientHarness _client = new();
    private readonly Autopilot _autopilot = new();

    public AutopilotCommandTests()
    {
        _client.Cluster.Autopilot = _autopilot;
        _client.Cluster.Administrator.Leader = _client.Cluster.Administrator.Leader with { ClusterVersion = 4 };
    }

    public void Dispose() => _client.Dispose();

    [Fact]
    public async Task Plan_ShowsStepsWithReasons_AndSaysThatAPausedAutopilotWouldOnlyTakeThem()
    {
        Assert.Equal(ExitCode.Ok, await _client.RunAsync("autopilot", "plan"));
        Assert.Equal(
            "The autopilot is paused.\nwould    Add a learner of g1 on n2, because n2 has a new disk.\n"
            + "departed n4, n5\nmanual   g1 stays on n3.\n",
            _client.Out.ReplaceLineEndings("\n"));
    }

    [Fact]
    public async Task Plan_AsJson_IsOneObject()
    {
        await _client.RunAsync("autopilot", "plan", "--json");
        JsonElement line = Assert.Single(_client.JsonLines());
        Assert.Equal(("paused", "n5"), (line.GetProperty("state").GetString(), line.GetProperty("departed")[1].GetString()));
    }

    [Fact]
    public async Task Status_AsJson_HasTheSteps_AndStillOneObjectAReplica()
    {
        AutopilotStatus plan = _client.Cluster.Surveyed = await _autopilot.Plan();
        _client.Cluster.Replicas.AddRange([FakeCluster.Replica("n1", "Leader"), FakeCluster.Replica("n2", "Follower")]);
        Assert.Equal(ExitCode.Ok, await _client.RunAsync("status", "--json"));
        JsonElement[] lines = _client.JsonLines();
        Assert.Equal(["n1", "n2"], lines.Select(static line => line.GetProperty("node").GetString()));
        Assert.Equal(plan.Steps[0], lines[0].GetProperty("autopilot").GetProperty("steps")[0].GetString());
        Assert.False(lines[1].TryGetProperty("autopilot", out _));
    }

    [Fact]
    public async Task PauseAndResume_SwitchIt_AndReportARefusal()
    {
        Assert.Equal(ExitCode.Ok, await _client.RunAsync("autopilot", "pause"));
        Assert.Equal(ExitCode.Ok, await _client.RunAsync("autopilot", "resume", "--forget-manual"));
        _autopilot.Refusal = "Its option Enabled is false.";
        Assert.Equal(ExitCode.Error, await _client.RunAsync("autopilot", "resume"));
        Assert.Equal([(false, false), (true, true), (true, false)], _autopilot.Switches);
        Assert.Contains("was not resumed. Its option Enabled is false", _client.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Commands_NameTheUpgrade_InAClusterOfAnEarlierVersion()
    {
        _client.Cluster.Administrator.Leader = _client.Cluster.Administrator.Leader with { ClusterVersion = 3 };
        Assert.Equal(ExitCode.Error, await _client.RunAsync("autopilot", "resume"));
        Assert.Contains("needs cluster version 4", _client.Error, StringComparison.Ordinal);
        Assert.Empty(_autopilot.Switches);
    }

    private sealed class Autopilot : IAutopilotGrain
    {
        public List<(bool IsOn, bool Forgets)> Switches { get; } = [];

        public string? Refusal { get; set; }

        public Task<AutopilotStatus> Plan() => Task.FromResult(new AutopilotStatus
        {
            State = AutopilotStatus.Paused, Planner = "n1", Steps = ["Add a learner of g1 on n2, because n2 has a new disk."],
            Departed = ["n4", "n5"], Manual = ["g1 stays on n3."],
        });

        public Task<string?> Switch(bool isOn, bool forgetsManual)
        {
            Switches.Add((isOn, forgetsManual));
            return Task.FromResult(Refusal);
        }

        public Task<string?> Clear(Guid damage) => throw new NotSupportedException();
    }
}
