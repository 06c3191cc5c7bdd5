using Quorleans.Providers.Indexes;
using Quorleans.Providers.Lists;
using Quorleans.Providers.Storage;

namespace Quorleans.Providers.Tests.Lists;

public sealed class ListFormatTests
{
    [Fact]
    public void TypesKeysAndTokens_EqualTheFixture()
    {
        (string, int?, bool) tuple = ("a b", null, true);
        string[] lines = [.. Describe("a b", false), .. Describe("a b", true), .. Describe(tuple, false), .. Describe(tuple, true)];
        using StreamReader fixture = new(typeof(ListFormatTests).Assembly.GetManifestResourceStream("lists-v1.txt")!);
        Assert.Equal(fixture.ReadToEnd().ReplaceLineEndings("\n").TrimEnd().Split('\n'), lines);
    }

    private static string[] Describe<T>(T value, bool isDescending)
    {
        GrainIndex<T, T> index = new("list", "order", "state", static state => [state]) { IsDescending = isDescending };
        StateKeys keys = new("shop", "");
        IndexDefinition definition = IndexDefinition.Of(keys, index);
        string entry = IndexKeys.Entry("ID", index.ValuesOf(value!).Single(), keys.Of(GrainId.Create("order", "7"), "state"));
        PageToken token = new(entry[IndexKeys.Entries("ID").Length..], Skip: 3);
        return [definition.ValueType, entry, token.Encode(definition, index.Query().Range)];
    }
}
