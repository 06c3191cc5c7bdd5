using Quorleans.MapReduce.Jobs;

namespace Quorleans.Jobs.Tests;

public sealed class JobNameTests
{
    [Theory]
    [InlineData("python3 -u jobs/map.py --token secret", "map.py")]
    [InlineData("TOKEN='a secret' B=1 ./fetch|sort", "fetch")]
    [InlineData("grep secret", "grep")]
    [InlineData("'/my tools/count' -x", "count")]
    [InlineData("TOKEN=$(echo secret ) fetch", "script")]
    public void ScriptJob_IsNamedAfterItsProgram_WithoutArguments(string command, string name)
    {
        JobSpec spec = new() { Id = "a", Application = JobNames.Programs, Inputs = [], Output = "" };
        Assert.Equal(name, JobNames.Of(spec with { Arguments = [new(JobNames.Mapper, command), new(JobNames.Reducer, "cat")] }));
        Assert.Equal(name, JobNames.Of(spec with { Arguments = [new(JobNames.Reducer, command)] }));
    }
}
