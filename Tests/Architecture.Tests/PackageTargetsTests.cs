using System.Diagnostics;
using System.Text.Json;
using Xunit;

namespace Quorleans.Architecture.Tests;

/// <summary>The effect of the package's build files on an application's project.</summary>
public sealed class PackageTargetsTests
{
    /// <summary>Otherwise <c>dotnet pack --no-build</c> fails with NETSDK1085, or misses the SQL engine's launchers.</summary>
    [Theory]
    [InlineData("Packages/MapReduce", "", "BuildProjectReferences")]
    [InlineData("Libraries/Sql/Engine", "osx", "NoBuild")]
    public async Task PackWithoutABuild_BuildsOnlyTheLaunchers(string project, string platform, string switchedOff)
    {
        string[] arguments =
            ["msbuild", project, "-p:NoBuild=true", $"-p:RuntimeIdentifier={platform}", $"-getProperty:{switchedOff}", "-nodeReuse:false"];
        ProcessStartInfo start = new("dotnet", arguments) { RedirectStandardOutput = true, WorkingDirectory = DocumentTests.Root };
        using Process evaluation = Process.Start(start)!;
        Assert.Equal("false", (await evaluation.StandardOutput.ReadToEndAsync(TestContext.Current.CancellationToken)).Trim());
    }

    /// <summary>Otherwise a deployment would start with the identity of the developer's node, whose log is not published.</summary>
    [Fact]
    public async Task DataOfADevelopersNode_IsNeitherPublishedNorWatched()
    {
        DirectoryInfo folder = Directory.CreateTempSubdirectory("quorleans-");
        try
        {
            string targets = Path.Combine(DocumentTests.Root, "Packages", "Quorleans", "Quorleans.targets"), project = Path.Combine(folder.FullName, "Application.csproj");
            await File.WriteAllTextAsync(project, $"""
                <Project Sdk="Microsoft.NET.Sdk.Web">
                  <PropertyGroup><TargetFramework>net11.0</TargetFramework></PropertyGroup>
                  <Import Project="{targets}" />
                </Project>
                """, TestContext.Current.CancellationToken);
            string[] data = ["quorleans/n1/node.json", "quorleans/n1/cluster.json", "quorleans/n12/wal-000001.log", "quorleans/.n1.lock"];
            foreach (string file in (string[])["appsettings.json", "quorleans/settings.json", "quorleans/notes/a.txt", .. data])
            {
                string path = Path.Combine(folder.FullName, file);
                Directory.CreateDirectory(Path.GetDirectoryName(path)!);
                await File.WriteAllTextAsync(path, "{}", TestContext.Current.CancellationToken);
            }

            ProcessStartInfo start = new("dotnet", ["msbuild", project, "-getItem:Content,None", "-nodeReuse:false"])
            {
                RedirectStandardOutput = true, WorkingDirectory = folder.FullName,
            };
            using Process evaluation = Process.Start(start)!;
            string output = await evaluation.StandardOutput.ReadToEndAsync(TestContext.Current.CancellationToken);
            using JsonDocument items = JsonDocument.Parse(output);
            string?[] published = [.. items.RootElement.GetProperty("Items").GetProperty("Content").EnumerateArray().Select(static item => item.GetProperty("Identity").GetString()?.Replace('\\', '/')).Order()];
            Assert.Equal(["appsettings.json", "quorleans/settings.json"], published);
            JsonElement other = Assert.Single(items.RootElement.GetProperty("Items").GetProperty("None").EnumerateArray());
            Assert.Equal("a", other.GetProperty("Filename").GetString());
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }
}
