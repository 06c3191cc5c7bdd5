using System.Text;
using System.Text.RegularExpressions;
using Quorleans.KeyValue;
using Quorleans.Providers.Streams.Subscribers;

namespace Quorleans.Archive.Tests.Families;

public sealed partial class TableTests
{
    [Fact]
    public void EveryPrefix_InTheSources_HasARow()
    {
        string root = AppContext.BaseDirectory;
        while (!File.Exists(Path.Combine(root, "Orleans.sln"))) root = Path.GetDirectoryName(root)!;
        (string Prefix, string File)[] found =
        [
            .. from folder in Directory.EnumerateDirectories(root)
               where Path.GetFileName(folder) is not ("Tests" or ['.', ..])
               from file in Directory.EnumerateFiles(folder, "*.cs", SearchOption.AllDirectories)
               from Match literal in ReservedPrefix().Matches(File.ReadAllText(file))
               select (literal.Value, file),
        ];
        Assert.NotEmpty(found);
        Assert.DoesNotContain(found, static one => KeyFamilies.Of(Encoding.ASCII.GetBytes(one.Prefix)) == KeyFamilies.Other);
    }

    [Fact]
    public void NoRow_IsHiddenByAnEarlierOne() => Assert.All(KeyFamilies.All, static row => Assert.Same(row, KeyFamilies.Of(row.Prefix)));

    // Replicas with different lists would have different tails and digests.
    [Fact]
    public void Archive_OmitsThePrefixesOfVersion8() => Assert.Equal(
        ["$archive/", "$backup/", "$index/lock/", "$loss/", "$members/", "$mr-jobs/", "$mr/"],
        ArchivedKeys.Omitted.Select(static prefix => Encoding.ASCII.GetString(prefix)).Order(StringComparer.Ordinal));

    [Fact]
    public void CopyOfTheSubscribers_KeepsItsFormat()
    {
        byte[] stored = [.. """{"silo":"0.0.0.0:0@0","classes":{"order":[],"till":["namespace:payments"]}}"""u8];
        Assert.Equal(stored, SiloRecord.Of(SiloRecord.Decode(stored).Classes.Reverse()).Encode());
        Assert.Equal("$subscribers/{shop/orders}"u8.ToArray(), SubscriberCopy.KeyOf("shop/orders"));
    }

    [GeneratedRegex("""(?<=")\$[a-z][a-z0-9-]*/""")]
    private static partial Regex ReservedPrefix();
}
