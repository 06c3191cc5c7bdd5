using System.Text.RegularExpressions;

namespace Quorleans.Tests.Formats;

/// <summary>
/// A page in <c>docs</c> with an example of each format. Its block begins with <c>```text NAME</c>, and its lines have an offset, bytes, and after three spaces the meaning.
/// </summary>
internal static partial class FormatPage
{
    /// <summary>The text of a page.</summary>
    public static string Text(string name)
    {
        string folder = AppContext.BaseDirectory;
        while (!File.Exists(Path.Combine(folder, "docs", "internals", name)))
            folder = Path.GetDirectoryName(folder) ?? throw new FileNotFoundException($"There is no page {name}.");
        return File.ReadAllText(Path.Combine(folder, "docs", "internals", name));
    }

    /// <summary>Compares a page's examples with the bytes that the product writes.</summary>
    /// <param name="name">The page.</param>
    /// <param name="expected">The bytes by the names of the examples.</param>
    public static void Check(string name, IReadOnlyDictionary<string, byte[]> expected)
    {
        Dictionary<string, string> shown = Blocks().Matches(Text(name)).ToDictionary(static block => block.Groups["name"].Value, static block => Bytes(block.Groups["name"].Value, block.Groups["text"].Value));
        string[] wrong = [.. expected.Where(example => shown.GetValueOrDefault(example.Key) != Convert.ToHexStringLower(example.Value)).Select(static example => $"{example.Key}: {Convert.ToHexStringLower(example.Value)}")];
        Assert.True(wrong.Length == 0, $"{name} should show these bytes:\n{string.Join('\n', wrong)}");
        Assert.Equal(expected.Keys.Order(), shown.Keys.Order());
    }

    private static string Bytes(string name, string text)
    {
        string shown = "";
        foreach (Match line in text.Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(static line => Line().Match(line)))
        {
            Assert.True(line.Success && Convert.ToInt32(line.Groups["at"].Value, 16) == shown.Length / 2, $"The example {name} has a wrong offset after byte {shown.Length / 2}.");
            shown += line.Groups["bytes"].Value.Replace(" ", "", StringComparison.Ordinal);
        }

        return shown;
    }

    [GeneratedRegex(@"^```text (?<name>\S+)\n(?<text>.*?)^```$", RegexOptions.Multiline | RegexOptions.Singleline)]
    private static partial Regex Blocks();

    [GeneratedRegex("^(?<at>[0-9a-f]{2,3})(?<bytes>(?: {1,2}[0-9a-f]{2})+)(?=   |$)")]
    private static partial Regex Line();
}
