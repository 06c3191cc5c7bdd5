using System.Globalization;
using System.Text.RegularExpressions;
using Quorleans.KeyValue;
using Xunit;

namespace Quorleans.Architecture.Tests;

/// <summary>
/// Released programs accept all formats of their cluster version. So they accept a later addition to one, but cannot read it.
/// A row in docs/internals/on-disk.md that names a commit
/// means that the version is released.
/// </summary>
public sealed partial class ReleasedFormatTests
{
    private static readonly Dictionary<int, bool> Versions = Row()
        .Matches(File.ReadAllText(Path.Combine(DocumentTests.Root, "docs", "internals", "on-disk.md"))
            .Split("\n## ").Single(static section => section.StartsWith("Cluster versions\n", StringComparison.Ordinal)))
        .ToDictionary(static row => int.Parse(row.Groups[1].Value, CultureInfo.InvariantCulture), static row => row.Groups[2].Value.StartsWith("commit ", StringComparison.Ordinal));

    private static int Released => Versions.Where(static version => version.Value).Max(static version => version.Key);

    [Fact]
    public void TheNewestClusterVersion_HasARow() => Assert.Contains(ClusterFormats.Newest, Versions.Keys);

    /// <summary>If this fails for a new operation, its <c>Format</c> must be the length of <see cref="ClusterFormats.WriteBatches"/>, and the last entry there a version without a release.</summary>
    [Fact]
    public void ReleasedFormats_GetNoNewOperation() => Assert.Equal(
        [
            "put", "append", "delete", "cas", "txn", "increment", "put-if-absent", "append-limited", "get-and-delete", "put-expiring", "put-leased", "grant-lease", "renew-lease", "revoke-lease",
            "pass-time", "commit-step", "fence", "patch", "compare-and-patch", "group-txn",
        ],
        OperationTable.All.Where(static info => info.IsWrite && ClusterFormats.Own.NeededByWrite(info.Format) <= Released).Select(static info => info.Name));

    /// <summary>If this fails for a new format, it needs a version without a release: add one to <see cref="ClusterFormats.Newest"/>.</summary>
    [Fact]
    public void ReleasedVersions_GetNoNewFormat()
    {
        ClusterFormats formats = ClusterFormats.Own;
        Assert.Equal(
            [6, 1, 1, 15],
            new[] { formats.WriteBatches, formats.HandoffCommands, formats.ControllerCommands, formats.MembersCommands }
                .Select(static list => list.Count(static version => version <= Released)));
    }

    [GeneratedRegex(@"^\| (\d+) \| ([^|]*) \|", RegexOptions.Multiline)]
    private static partial Regex Row();
}
