using Quorleans.Tests.Formats;

namespace Quorleans.HostingParts.Tests;

/// <summary>The pages about formats show the bytes that the product writes.</summary>
public sealed class FormatPageTests
{
    [Theory]
    [InlineData("on-disk-log.md", "log-")]
    [InlineData("on-disk-snapshots.md", "snapshot-")]
    [InlineData("on-disk-messages.md", "")]
    public void Examples_HaveTheBytesThatTheProductWrites(string page, string prefix) => FormatPage.Check(page, FormatExamples.All
        .Where(example => prefix.Length > 0 ? example.Key.StartsWith(prefix, StringComparison.Ordinal) : !example.Key.StartsWith("log-", StringComparison.Ordinal) && !example.Key.StartsWith("snapshot-", StringComparison.Ordinal))
        .ToDictionary(static example => example.Key, static example => example.Value()));

    [Theory]
    [InlineData("node.json")]
    [InlineData("cluster.json")]
    [InlineData("nodes.json")]
    [InlineData("replicas.json")]
    public void Json_IsThatOfATestsDirectory(string file) =>
        Assert.Contains($"```json {file}\n{File.ReadAllText(Path.Combine(FormatTests.TestData(), "node-v2", file)).TrimEnd()}\n```", FormatPage.Text("on-disk.md"), StringComparison.Ordinal);
}
