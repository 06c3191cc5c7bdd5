using System.Xml.Linq;
using Xunit;

namespace Quorleans.Architecture.Tests;

/// <summary>The console has database drivers for <c>grains import</c>. Applications and silos must not get them.</summary>
public sealed class DriverTests
{
    [Fact]
    public void Drivers_AreInTheConsole_AndInNoPackageForApplications()
    {
        string[] packages =
            Directory.GetFiles(Path.Combine(DocumentTests.Root, "Packages"), "*.Package.csproj", SearchOption.AllDirectories);

        Assert.NotEmpty(packages);
        Assert.Empty(DriversOf([.. packages, Path.Combine(DocumentTests.Root, "Silo", "Quorleans.Silo.csproj")]));
        Assert.Equal(["Npgsql", "StackExchange.Redis"], DriversOf([Path.Combine(DocumentTests.Root, "Client", "Quorleans.Client.csproj")]));
    }

    private static SortedSet<string> DriversOf(string[] projects)
    {
        SortedSet<string> drivers = new(StringComparer.Ordinal);
        HashSet<string> seen = [];
        for (Queue<string> open = new(projects); open.TryDequeue(out string? project);)
        {
            if (!seen.Add(project)) continue;
            XDocument file = XDocument.Load(project);
            drivers.UnionWith(Included(file, "PackageReference").Where(static package =>
                ((string[])["Redis", "Npgsql", "AdoNet"]).Any(driver => package.Contains(driver, StringComparison.OrdinalIgnoreCase))));
            foreach (string other in Included(file, "ProjectReference")) open.Enqueue(
                Path.GetFullPath(other, Path.GetDirectoryName(project)!));
        }

        return drivers;
    }

    private static IEnumerable<string> Included(XDocument project, string item) =>
        project.Descendants(item).Attributes("Include").SelectMany(static include => include.Value.Split(';'));
}
