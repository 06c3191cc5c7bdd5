using System.Text;
using Quorleans.Hosting;

namespace Quorleans.Archive.Tests;

/// <summary>The cuts that wait in the store (docs/internals/on-disk-archive.md).</summary>
public sealed class SavedCutTests
{
    // This value is a fixture of version 0.11, and never changes.
    private const string Stored = """{"cut":{"revisions":[7,9],"pending":[{"shard":1,"transaction":"AQID"}],"number":0,"""
        + """ "timeMs":1799100000000,"sinceMs":0,"digests":[11,18446744073709551615],"clocks":[0,5]},"changed":[6,9]}""";

    [Fact]
    public void StoredCut_KeepsItsFormat()
    {
        Cut cut = SavedCuts.Record.Decode(Encoding.ASCII.GetBytes(Stored));

        Assert.Equal("$archive/{cuts}/", Encoding.ASCII.GetString(SavedCuts.Prefix));
        Assert.Equal([7, 9, 0, 5, 6, 9, 1_799_100_000_000], [.. cut.Revisions, .. cut.Clocks!, .. cut.Changed!, cut.TimeMs]);
        Assert.Equal([11, ulong.MaxValue], cut.Digests!);
        Assert.Equal((1, "010203"), (Assert.Single(cut.Pending).Shard, Convert.ToHexString(cut.Pending[0].Transaction)));
        string written = Encoding.ASCII.GetString(new SavedCuts.Record(cut, cut.Changed).Encode());
        Assert.Equal(Stored.Replace(" ", "", StringComparison.Ordinal), written);
    }
}
