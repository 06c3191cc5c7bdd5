using System.Text.RegularExpressions;
using Xunit;

namespace Quorleans.Architecture.Tests;

/// <summary>An alert selects a logged condition by its event id.</summary>
public sealed partial class EventIdTests
{
    internal static readonly (string File, string Text)[] Sources =
    [
        .. from folder in (string[])
            ["Aspire", "Clerk", "Client", "Grains", "Hosting", "KeyValue", "MapReduce", "Providers", "Raft", "Shared", "Silo"]
        from path in Directory.EnumerateFiles(Path.Combine(DocumentTests.Root, folder), "*.cs", SearchOption.AllDirectories)
        let file = Path.GetRelativePath(DocumentTests.Root, path)
        where !file.Split(Path.DirectorySeparatorChar).Contains("obj")
        select (file, File.ReadAllText(path)),
    ];

    [Fact]
    public void EveryLoggedCondition_HasItsOwnId()
    {
        ILookup<string, string> filesById = Sources
            .SelectMany(static source => Message().Matches(source.Text).Select(match => (Id: match.Groups[1].Value, source.File)))
            .ToLookup(static message => message.Id, static message => message.File);
        Assert.NotEmpty(filesById);
        Assert.Empty(filesById[""]);
        Assert.Empty(filesById.Where(static id => id.Count() > 1).Select(static id => $"{id.Key}: {string.Join(", ", id)}").ToArray());
    }

    [Fact]
    public void NoCondition_IsLoggedWithoutAnId() =>
        Assert.Empty(Sources.Where(static source => DirectCall().IsMatch(source.Text)).Select(static source => source.File).ToArray());

    [GeneratedRegex(@"\[LoggerMessage\b\(?\s*(?:EventId = )?(\d*)")]
    private static partial Regex Message();

    [GeneratedRegex(@"\.Log(Trace|Debug|Information|Warning|Error|Critical)\(|\.Log\(LogLevel\.")]
    private static partial Regex DirectCall();
}
