using System.ComponentModel;
using System.Reflection;
using System.Xml.Linq;
using Xunit;

namespace Quorleans.Architecture.Tests;

/// <summary>Editors offer only the types that users need. Released types cannot become internal, so the others are hidden.</summary>
public sealed class VisibleApiTests
{
    private const string List = "Tests/Architecture.Tests/VisibleTypes.txt";

    [Fact]
    public void VisibleTypes_AreTheListedOnes()
    {
        string[] listed = File.ReadAllLines(Path.Combine(DocumentTests.Root, List));
        string[] visible =
        [
            .. from project in PackagedProjects()
            from type in Assembly.Load(Path.GetFileNameWithoutExtension(project)).GetExportedTypes()
            where !type.IsNested && !type.FullName!.StartsWith("OrleansCodeGen.", StringComparison.Ordinal)
            where type.GetCustomAttribute<EditorBrowsableAttribute>(inherit: false)?.State != EditorBrowsableState.Never
            select type.FullName!,
        ];
        string[] differences =
        [
            .. visible.Except(listed).Select(static type => $"{type}: make it internal or hide it. If users need it, add it to {List}."),
            .. listed.Except(visible).Select(static type => $"{type} is in {List}, but is hidden or missing."),
        ];
        Assert.True(differences.Length == 0, string.Join('\n', differences));
    }

    // An application's own types would be ambiguous, such as Program in WebApplicationFactory<Program>.
    [Fact]
    public void PackagedAssemblies_ExportNoTypeWithoutANamespace() => Assert.Empty(
        from project in PackagedProjects()
        from type in Assembly.Load(Path.GetFileNameWithoutExtension(project)).GetExportedTypes()
        where type.Namespace is null
        select type.AssemblyQualifiedName);

    // Hosting references the projects of all other packages that an application can use.
    private static HashSet<string> PackagedProjects()
    {
        HashSet<string> projects = [];
        Add(Path.Combine(DocumentTests.Root, "Libraries", "Hosting", "Quorleans.Hosting.csproj"));
        Add(Path.Combine(DocumentTests.Root, "Libraries", "Sql", "Core", "Quorleans.Sql.csproj"));
        Add(Path.Combine(DocumentTests.Root, "Libraries", "Testing", "Quorleans.Testing.csproj"));
        return projects;

        void Add(string project)
        {
            if (!projects.Add(project)) return;
            foreach (XElement reference in XDocument.Load(project).Descendants("ProjectReference"))
                Add(Path.GetFullPath(reference.Attribute("Include")!.Value, Path.GetDirectoryName(project)!));
        }
    }
}
