using System.Text.RegularExpressions;
using Xunit;

namespace Quorleans.Architecture.Tests;

public sealed class StartTests
{
    // The start may read the properties of its HostProfile. The static members of that type are the kinds of host.
    [Fact]
    public void Start_NamesNoHost_AndChoosesNoProfile()
    {
        IEnumerable<string> hosts = SourcesIn("Hosts").Select(static file => Path.GetFileNameWithoutExtension(file));
        Regex names = new($@"\b({string.Join('|', hosts)}|ApplicationPlan|HasApplication)\b|\bHostProfile\.\w+");
        string[] found =
        [
            .. from file in SourcesIn("Start")
            from Match name in names.Matches(File.ReadAllText(file))
            select $"{Path.GetFileName(file)}: {name.Value}",
        ];
        Assert.Empty(found);
    }

    private static string[] SourcesIn(string folder) =>
        Directory.GetFiles(Path.Combine(DocumentTests.Root, "Libraries", "Hosting", folder), "*.cs", SearchOption.AllDirectories);
}
