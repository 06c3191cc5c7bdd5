using Quorleans.Providers.Tests.Clusters;
using Quorleans.Tests.Shared;

namespace Quorleans.Providers.Tests.Shapes;

/// <summary>The comparison of a build with its file. The class E is in no state, as that of an event.</summary>
[Collection(nameof(ClassesNode))]
[Slow]
public sealed class ClassFileTests(OneNode node) : IDisposable
{
    private const string Released = """
        enum Status { New, Paid }
        [GenerateSerializer] abstract class Entity { [Id(0)] public Guid Key; }
        [GenerateSerializer] class Box<T> { [Id(0)] public T Content; }
        [GenerateSerializer] record Line(string Product, int Count) { [Id(0)] public Status? Status { get; init; } }
        [GenerateSerializer, Alias("paid"), RetiredMember("Card", 2)] class E : Entity
        {
            [Id(0)] public int Amount; [Id(1), FormerName("Digits")] public int Code;
        }
        class S { public List<Box<Line>> Lines; [ConvertStored] static void Mend(JsonObject json) { } }
        class CartGrain([PersistentState("cart")] IPersistentState<Line[]> cart) : Grain;
        """;

    private static readonly string Text = Compiler.Fixture("classes-0.8.txt").ReplaceLineEndings("\n");
    private readonly Builds _builds = new(node.Clerk);

    public void Dispose() => _builds.Dispose();

    [Fact]
    public void ReleasedFile_DescribesItsBuild_AndAWrongLineIsNamed()
    {
        Build build = _builds.Compile(Released);
        Assert.Contains("earlier format", build.Verify(Text));
        string current = Text.Replace("file.\n", "file.\nformat 2\n", StringComparison.Ordinal);
        Assert.Equal([current, current], [build.Accept(null), build.Accept(Text)]);
        Assert.Empty(build.Verify(current));
        string saved = current.ReplaceLineEndings(" \r\n").Replace("  ", "\t", StringComparison.Ordinal);
        Assert.Same(saved, build.Accept(saved));
        Assert.Contains("Line 1 begins a merge conflict", Refusal(build, "<<<<<<< HEAD\n" + Text));
        Assert.Contains("Line 2 is not understood", Refusal(build, "class S\nid x Name"));
    }

    [Theory]
    [InlineData("Amount", "Total", "give Total [FormerName(\"Amount\")]")]
    [InlineData("[Id(0)] public int Amount;", "", "[RetiredMember(\"Amount\", 0)]")]
    [InlineData("[Id(0)] public int Amount", "[Id(3), FormerName(\"Amount\")] public long Total", "Give Total [Id(0)]")]
    [InlineData("FormerName(\"Digits\")] public int Code", "NewMember] public int Discount", "E.Code is gone")]
    [InlineData(", FormerName(\"Digits\")", "", "Give Code [FormerName(\"Digits\")]")]
    [InlineData(", RetiredMember(\"Card\", 2)", "", "Keep [RetiredMember(\"Card\", 2)]")]
    [InlineData("int Code;", "int Code; [Id(2)] public int Next;", "has the id 2 of Card")]
    [InlineData("int Code;", "int Code; [Id(3)] public int Digits;", "uses the name Digits")]
    [InlineData("int Code;", "int Code; [Id(3)] public new Guid Key;", "both have Key")]
    [InlineData("Guid Key;", "Guid Key; [Id(1)] int Amount;", "both have Amount")]
    [InlineData("int Amount", "short Amount", "from int to short")]
    [InlineData("Status?", "Status", "from Status? to Status")]
    [InlineData("string Product,", "string Product, int Size,", "'parameter 1 Count' to 'parameter 2 Count'")]
    [InlineData("New,", "New, Held,", "Keep 'Paid = 1'")]
    [InlineData("Content", "Value", "[FormerName(\"Content\")]")]
    [InlineData("Box", "Crate", "[Alias(\"Box`1\")]")]
    [InlineData("\"paid\"", "\"payment\"", "has lost [Alias(\"paid\")]")]
    [InlineData(" : Entity", "", "base classes")]
    [InlineData("[ConvertStored]", "", "S.Mend has lost")]
    [InlineData("CartGrain", "BasketGrain", "[GrainType(\"cart\")]")]
    [InlineData("\"cart\"", "\"basket\"", "no longer has its state Default/cart")]
    public void UndeclaredChange_CannotBeAccepted(string before, string after, string advice) =>
        Assert.Contains(advice, Refusal(_builds.Compile(Released.Replace(before, after, StringComparison.Ordinal)), Text));

    [Theory]
    [InlineData("int Amount", "long? Amount", "id 0 Amount: long?")]
    [InlineData("class E ", "class Paid ", "class Paid")]
    [InlineData("record Line(string Product, int Count)", "[RetiredMember(\"Count\")] record Line(string Product)", "1 Count: retired")]
    [InlineData("int Count", "[FormerName(\"Count\")] int Number, int Size", "parameter 1 Number: int; was Count")]
    public void HarmlessChange_FailsUntilItIsAccepted(string before, string after, string line)
    {
        Build build = _builds.Compile(Released.Replace(before, after, StringComparison.Ordinal));
        using TestDirectory folder = TestDirectory.OnDisk();
        string path = Path.Combine(folder.Path, "classes.txt");
        File.WriteAllText(path, Text);
        Assert.Contains("QUORLEANS_ACCEPT_CLASSES=1", Assert.Throws<InvalidOperationException>(Verify).Message);
        File.WriteAllText(path, build.Accept(Text));
        Assert.Contains(line, File.ReadAllText(path));
        Verify();

        void Verify() => ClassCatalog.Verify(build.TypeOf("S").Assembly, path);
    }

    [Theory]
    [InlineData(true, "class S { [Id(0)] @ public int Hash { get; set; } }")]
    [InlineData(false, "class S { [Id(0)] @ int Hash; }")]
    [InlineData(true, "class B<T> { [Id(0)] @ public T Hash; } class S { public B<int> V = new(); }")]
    public async Task MemberThatBecomesIgnored_FailsEveryCheck_UntilItIsRetired(bool isStrict, string source)
    {
        const string Problem = "Hash is neither read nor stored";
        _builds.IsStrict = isStrict;
        Build old = await _builds.DeployAsync("[GenerateSerializer] " + source.Replace("@", "", StringComparison.Ordinal), "");
        await old.RunAsync();
        string file = old.Accept(null);
        source = "[GenerateSerializer] " + source.Replace("@", "[Newtonsoft.Json.JsonIgnore]", StringComparison.Ordinal);
        Build next = _builds.Compile(source);

        Assert.Contains(Problem, Refusal(next, file));
        Assert.Contains(Problem, Assert.Single((await next.CheckAsync()).Problems).Message);
        Assert.Matches("endangers.*" + Problem, Assert.Single((await _builds.DeployAsync(source)).Messages));

        // Version 0.8 wrote the same line for an ignored member as for a stored one.
        next.Verify(file.Replace("format 2", "", StringComparison.Ordinal));
        Build retiring = _builds.Compile("[RetiredMember(\"Hash\")] " + source);
        file = retiring.Accept(file);
        Assert.Contains("; not stored", file);
        Assert.Empty(retiring.Verify(file));
    }

    private static string Refusal(Build build, string text) => Assert.Throws<InvalidOperationException>(() => build.Accept(text)).Message;
}
