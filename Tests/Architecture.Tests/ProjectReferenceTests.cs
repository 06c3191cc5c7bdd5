using System.Reflection;
using System.Xml.Linq;
using NetArchTest.Rules;
using Xunit;
using TestResult = NetArchTest.Rules.TestResult;

namespace Quorleans.Architecture.Tests;

/// <summary>The allowed references between projects. To add one, add it to this table. Every project may reference <c>Shared</c>.</summary>
public sealed class ProjectReferenceTests
{
    private static readonly Dictionary<string, string[]> Allowed = new()
    {
        ["Shared"] = [],
        ["Raft.Core"] = [],
        ["Raft.Storage"] = ["Raft.Core"],
        ["Raft.Node"] = ["Raft.Core", "Raft.Storage"],
        ["KeyValue.Contracts"] = [],
        ["KeyValue.Autopilot"] = ["KeyValue.Controller"],
        ["KeyValue.Controller"] = ["KeyValue.Contracts", "Raft.Core"],
        ["KeyValue.Engine"] = ["KeyValue.Contracts", "KeyValue.Runs", "KeyValue.Store", "Raft.Core", "Raft.Storage"],
        ["KeyValue.Handoff"] = ["KeyValue.Contracts"],
        ["KeyValue.Members"] = ["KeyValue.Contracts", "Raft.Core"],
        ["KeyValue.Runs"] = ["Raft.Storage"],
        ["KeyValue.Store"] = ["KeyValue.Contracts", "Raft.Core"],
        ["GrainInterfaces"] = [],
        ["Clerk.Core"] = ["KeyValue.Contracts"],
        ["Clerk"] = ["Clerk.Core", "KeyValue.Contracts", "GrainInterfaces", "MapReduce.Jobs"],
        ["Grains"] =
        [
            "GrainInterfaces", "Clerk", "Clerk.Core", "MapReduce.Engine", "MapReduce.Jobs", "MapReduce.Tasks", "KeyValue.Contracts",
            "KeyValue.Engine", "KeyValue.Runs", "KeyValue.Store", "KeyValue.Controller", "KeyValue.Handoff", "KeyValue.Members",
            "Raft.Core", "Raft.Storage", "Raft.Node",
        ],
        ["Archive"] = ["Clerk.Core", "KeyValue.Contracts"],
        ["Providers"] = ["Clerk", "Clerk.Core", "KeyValue.Contracts", "GrainInterfaces"],
        ["Hosting"] =
        [
            "Providers", "Grains", "GrainInterfaces", "Clerk", "Clerk.Core", "KeyValue.Contracts", "KeyValue.Store", "KeyValue.Members", "Raft.Core", "Raft.Storage", "Raft.Node", "MapReduce.Engine", "MapReduce.Jobs", "MapReduce.Tasks",
            "KeyValue.Autopilot", "KeyValue.Controller", "KeyValue.Engine", "KeyValue.Runs", "Archive",
        ],
        ["Archive.Azure"] = ["Archive"],
        ["Archive.S3"] = ["Archive"],
        ["Sql"] = ["Providers", "Clerk", "Clerk.Core", "KeyValue.Contracts"],
        ["Testing"] = ["Hosting", "Providers", "Grains", "GrainInterfaces", "Clerk", "Clerk.Core", "KeyValue.Contracts"],
        ["Silo"] = ["Hosting", "Grains", "GrainInterfaces", "Clerk", "Clerk.Core", "KeyValue.Contracts", "Raft.Core", "Raft.Storage", "Raft.Node"],
        ["Linearizability"] = [],
        ["MapReduce"] = [],
        ["MapReduce.Engine"] = ["MapReduce", "MapReduce.Jobs"],
        ["MapReduce.Applications"] = ["MapReduce"],
        ["MapReduce.Jobs"] = [],
        ["MapReduce.Tasks"] = ["MapReduce", "MapReduce.Engine", "MapReduce.Applications", "MapReduce.Jobs"],
        ["MapReduce.Worker"] = ["MapReduce.Engine", "MapReduce.Jobs", "MapReduce.Tasks"],
        ["Samples.DistributedGrep"] = ["MapReduce"],
        ["Samples.FixedRecordSort"] = ["MapReduce"],
        ["Samples.InvertedIndex"] = ["MapReduce"],
        ["Samples.TopWords"] = ["MapReduce"],
        ["Samples.WordCount"] = ["MapReduce"],
        ["Client"] =
        [
            "Hosting", "Providers", "Linearizability", "Clerk", "Clerk.Core", "GrainInterfaces", "KeyValue.Contracts", "KeyValue.Members",
            "MapReduce", "MapReduce.Engine", "MapReduce.Applications", "MapReduce.Jobs", "MapReduce.Tasks", "Archive", "Sql",
        ],
    };

    private static readonly string[] Pure =
    [
        "Shared", "Raft.Core", "Raft.Storage", "Raft.Node", "KeyValue.Engine", "KeyValue.Contracts", "KeyValue.Controller",
        "KeyValue.Handoff", "KeyValue.Members", "KeyValue.Store", "Clerk.Core", "Linearizability",
        "MapReduce", "MapReduce.Engine", "MapReduce.Applications", "MapReduce.Jobs", "MapReduce.Tasks", "MapReduce.Worker",
        "KeyValue.Autopilot", "KeyValue.Runs", "Archive",
    ];

    public static TheoryData<string> Projects => new(Allowed.Keys);

    public static TheoryData<string> PureProjects => new(Pure);

    [Theory]
    [MemberData(nameof(Projects))]
    public void Project_ReferencesOnlyAllowedProjects(string project)
    {
        string[] references = [.. Load(project).GetReferencedAssemblies().Select(name => name.Name!).Where(name => name.StartsWith("Quorleans.", StringComparison.Ordinal))];
        string[] forbidden = [.. references.Select(name => name["Quorleans.".Length..]).Except([.. Allowed[project], "Shared"])];
        Assert.True(forbidden.Length == 0, $"{project} must not reference {string.Join(", ", forbidden)}.");
    }

    [Theory]
    [MemberData(nameof(PureProjects))]
    public void PureProject_DoesNotReferenceOrleans(string project)
    {
        Assembly assembly = Load(project);
        Assert.DoesNotContain(assembly.GetReferencedAssemblies(), name => name.Name!.StartsWith("Orleans", StringComparison.Ordinal));
        TestResult result = Types.InAssembly(assembly).ShouldNot().HaveDependencyOn("Orleans").GetResult();
        Assert.True(result.IsSuccessful, $"{project} depends on Orleans in {string.Join(", ", result.FailingTypeNames ?? [])}.");
    }

    [Theory]
    [InlineData("Shared")]
    [InlineData("Raft.Core")]
    [InlineData("KeyValue.Contracts")]
    [InlineData("KeyValue.Autopilot")]
    [InlineData("KeyValue.Controller")]
    [InlineData("KeyValue.Members")]
    [InlineData("KeyValue.Runs")]
    [InlineData("KeyValue.Store")]
    [InlineData("Clerk.Core")]
    [InlineData("Linearizability")]
    [InlineData("MapReduce.Jobs")]
    public void Core_HasNoTasksThreadsFilesOrClocks(string project)
    {
        TestResult result = Types.InAssembly(Load(project)).ShouldNot()
            .HaveDependencyOnAny(
                "System.Threading.Tasks.Task", "System.Threading.Thread", "System.IO.File", "System.IO.FileStream", "System.DateTime",
                "System.Random", "System.TimeProvider", "Quorleans.PrivateFiles")
            .GetResult();
        // IClerk is asynchronous, but the core that implements it is not. PrivateFiles serves only the projects with files.
        string[] failing = [.. (result.FailingTypeNames ?? []).Except(["Quorleans.Clerk.IClerk", "Quorleans.PrivateFiles"])];
        Assert.True(failing.Length == 0, $"{project} must be pure; these types are not: {string.Join(", ", failing)}.");
    }

    [Fact]
    public void FolderCore_ReferencesNeitherOrleansNorAnotherFolder()
    {
        string core = Path.Combine(DocumentTests.Root, "Core") + Path.DirectorySeparatorChar;
        string[] projects = Directory.GetFiles(core, "*.csproj", SearchOption.AllDirectories);
        Assert.NotEmpty(projects);
        foreach (string project in projects)
        {
            Assert.Contains(Path.GetFileNameWithoutExtension(project)["Quorleans.".Length..], Pure);
            foreach (XAttribute reference in XDocument.Load(project).Descendants("ProjectReference").Attributes("Include"))
                Assert.StartsWith(core, Path.GetFullPath(reference.Value, Path.GetDirectoryName(project)!), StringComparison.Ordinal);
        }
    }

    [Fact]
    public void EveryProject_IsInTheTable()
    {
        string[] projects = [.. Directory.EnumerateFiles(AppContext.BaseDirectory, "Quorleans.*.dll").Select(file => Path.GetFileNameWithoutExtension(file)["Quorleans.".Length..])];
        Assert.DoesNotContain(projects, name => !Allowed.ContainsKey(name) && !name.EndsWith(".Tests", StringComparison.Ordinal));
    }

    private static Assembly Load(string project) => Assembly.Load("Quorleans." + project);
}
