using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using CsCheck;
using Quorleans.Client.Interactive;
using Quorleans.Client.Tests.Fakes;

namespace Quorleans.Client.Tests;

/// <summary>The console stores what was typed, and correctly quoted lines of earlier releases keep their meaning.</summary>
public sealed class QuotingTests : IDisposable
{
    private const int Lines = 5000;
    private static readonly JsonSerializerOptions Relaxed = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };
    private static readonly Gen<string> Text = Gen.String[Gen.Char["ant1_ü \t\n'\"\\#{}[]:,=-/.$"], 0, 8];
    private static readonly Gen<string> Name = Gen.String[Gen.Char["antx1_ü"], 1, 5];
    private static readonly Gen<string> JsonString = Text.Select(text => JsonSerializer.Serialize(text, Relaxed));
    private static readonly Gen<string> Json =
        from name in JsonString
        from value in Gen.OneOf(JsonString, AnyOf("-1.5e3", "null", "[]", "[\"😀\", {\"a\": [true]}]"))
        from blank in AnyOf("", " ", " \t")
        from json in AnyOf($"{{{blank}{name}:{blank}{value}{blank}}}", $"[{value},{blank}{name}]")
        select json;

    private readonly ClientHarness _client = new();

    public void Dispose() => _client.Dispose();

    [Fact, Slow]
    public void LinesThatWereQuotedCorrectlyForVersion08_KeepTheirMeaning()
    {
        Gen<string> value = Gen.OneOf(Text, Json, Name.Select(name => $@"C:\{name}"));
        Gen<Typing> part = Gen.OneOf(
            value.Select(SingleQuoted), value.Select(DoubleQuoted), value.Select(Backslashed),
            AnyOf("user/", "--prefix=", "a#", "{u7}", "[1]", "k:", ",").Select(plain => new Typing(plain, plain)));
        Gen<Typing> word = Gen.OneOf(
            part.Array[1, 3].Select(Join),
            Gen.String[Gen.Char["{}[],:1"], 1, 3].Select(plain => new Typing(plain + "x", plain + "x")),
            Text.Select(DoubleQuoted).Select(tag => new Typing($"{{{tag.Typed}}}mail", $"{{{tag.Value}}}mail")));
        Gen.Select(word.Array[0, 4], AnyOf("", " ", " # it's")).Sample(
            (words, end) => Assert.Equal(words.Select(one => one.Value), Split(string.Join(' ', words.Select(one => one.Typed)) + end)),
            iter: Lines);
    }

    [Fact]
    public void JsonAndPaths_StayAsTyped()
    {
        Gen<string> path = Gen.Select(
            AnyOf(@"C:\", @"\\", @"..\..\", @"\\?\C:\", @"C:\.git\"), Name.Array[1, 3], AnyOf("", @"\", @"\*.txt"),
            (root, names, end) => root + string.Join('\\', names) + @"\a" + end);
        Gen.OneOf(Json, path).Array[1, 3].Sample(words => Assert.Equal(words, Split(string.Join(' ', words))), iter: Lines);
    }

    [Fact]
    public void CompletedWord_IsReadBack_WithoutAWarning() => Gen.OneOf(Text, Json).Where(text => text.Length > 0).Sample(
        text => CommandLineSplitter.TryRead(CommandLineSplitter.Escape(text), out List<Word> words, out _)
            && words is [{ IsAmbiguous: false } word] && word.Text == text,
        iter: Lines);

    [Fact]
    public void AnyLine_IsSplitOrExplained() => Text.Array[1, 3].Sample(
        parts => CommandLineSplitter.TrySplit(string.Concat(parts), out _, out string? problem)
            || problem.Contains("column", StringComparison.Ordinal) || problem.Contains("backslash", StringComparison.Ordinal),
        iter: Lines);

    [Theory]
    [InlineData("""put k {"name": "O'Neil #1"} --json # a comment""", """{"name": "O'Neil #1"}""", false)]
    [InlineData("""txn --then 'put k {"a":"b c"}'""", """{"a":"b c"}""", false)]
    [InlineData("""put k {\"a\":1}""", """{"a":1}""", false)]
    [InlineData("put k user/'Ann Lee'", "user/Ann Lee", false)]
    [InlineData(@"put k C:\temp\new", @"C:\temp\new", false)]
    [InlineData(@"put k C:\\temp", @"C:\temp", false)]
    [InlineData("put k '--flie=x'", "--flie=x", false)]
    [InlineData("""put k ['"a"']""", """["a"]""", true)]
    [InlineData("""put k {user:"Ann Lee"}mail""", "{user:Ann Lee}mail", true)]
    [InlineData("""put k print("a")""", "print(a)", true)]
    [InlineData("txn --then \"put k rock'n'roll\"", "rocknroll", true)]
    [InlineData(@"put k ..\..", "....", true)]
    [InlineData("put k \"C:\\temp\"", "C:\temp", true)]
    public async Task Line_StoresItsValue_AndWarnsIfItIsAmbiguous(string line, string stored, bool warns)
    {
        Assert.Equal(ExitCode.Ok, await _client.ScriptAsync(Encoding.UTF8.GetBytes(line)));
        Assert.Equal(stored, _client.Store["k"]);
        Assert.Matches(warns ? "^warning: line 1: .*in single quotes" : "^$", _client.Error);
        Assert.Equal(stored.Any(char.IsControl), _client.Error.Contains("control characters", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("""{name:"Ann"}""")]
    [InlineData("""{"name":Ann}""")]
    [InlineData("""{"age":7""")]
    [InlineData("""{"age":7},""")]
    [InlineData("""data={"age":7}""")]
    [InlineData("['a','b']")]
    [InlineData("""C:\"My Files"\new""")]
    public async Task WordThatWouldBeMangled_IsRefused(string value)
    {
        Assert.Equal(ExitCode.Usage, await _client.ScriptAsync(Encoding.UTF8.GetBytes($"put k {value}")));
        Assert.Null(_client.Store["k"]);
    }

    private static IReadOnlyList<string> Split(string line)
    {
        Assert.True(CommandLineSplitter.TrySplit(line, out IReadOnlyList<string> words, out string? problem), $"{line}: {problem}");
        return words;
    }

    private static Gen<string> AnyOf(params string[] texts) => Gen.Int[0, texts.Length - 1].Select(index => texts[index]);

    private static Typing Join(Typing[] parts) =>
        new(string.Concat(parts.Select(part => part.Typed)), string.Concat(parts.Select(part => part.Value)));

    private static Typing SingleQuoted(string value) => new($"'{value.Replace("'", @"'\''", StringComparison.Ordinal)}'", value);

    private static Typing DoubleQuoted(string value) => new($"\"{string.Concat(value.Select(EscapeSequence))}\"", value);

    private static string EscapeSequence(char character) => character switch
    {
        '"' or '\\' => $@"\{character}",
        '\n' => @"\n",
        '\t' => @"\x09",
        _ => $"{character}",
    };

    // As bash's printf %q writes a word.
    private static Typing Backslashed(string value) => value.Length == 0
        ? SingleQuoted(value)
        : new(System.Text.RegularExpressions.Regex.Replace(value, @"\W", @"\$0"), value);

    private sealed record Typing(string Typed, string Value);
}
