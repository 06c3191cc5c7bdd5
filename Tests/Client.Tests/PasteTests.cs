using Quorleans.Client.Interactive;

namespace Quorleans.Client.Tests;

/// <summary>Pasting at the prompt. In the inputs, <c>|</c> is a pause.</summary>
public sealed class PasteTests : IDisposable
{
    private readonly StringWriter _screen = new();

    public void Dispose() => _screen.Dispose();

    [Theory]
    [InlineData("\e[200~user/1\tBob\e[201~|\r", "user/1\tBob")]
    [InlineData("\e[2|00~user/1\t|Bob\e|[201~|\r", "user/1\tBob")]
    [InlineData("user/1\tBob\r", "user/1\tBob")]
    [InlineData("\e[200~user/1\e[201~|\t|\r", "user/17 ")]
    [InlineData("\e[200~a\e[2Jb\e[201~\r", "a\e[2Jb")]
    [InlineData("\e|[2]\r", "[2]")]
    [InlineData("\e[200~one\ruser/1\t|\r\e[201~", "one", "user/1\t")]
    [InlineData("\e[200~without its end\r|user/1\t|\r", "without its end", "user/17 ")]
    public void PastedText_StaysText_AndATypedTabCompletes(string input, params string[] lines)
    {
        Assert.Equal(lines, Read(input));
        Assert.DoesNotMatch(@"\t|\e\[2J", _screen.ToString());
        Assert.StartsWith(TerminalInput.BracketsOn, _screen.ToString(), StringComparison.Ordinal);
        Assert.EndsWith(TerminalInput.BracketsOff + "\n", _screen.ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public void CharacterThatArrivesInParts_GivesAKeyForEachRead_AndIsInsertedOnce()
    {
        System.Text.Decoder decoder = new TerminalEncoding().GetDecoder();
        char[] buffer = new char[4];
        string[] reads = [.. "é日😀\r"u8.ToArray().Select(one => new string(buffer, 0, decoder.GetChars([one], buffer, flush: false)))];
        Assert.DoesNotContain("", reads);
        Assert.Equal(["é日😀"], Read(string.Join('|', reads)));
    }

    [Fact]
    public void LargestValue_IsNotDrawnForEachCharacter()
    {
        string value = new('x', 1 << 20);
        Assert.Equal([value], Read(value + "\r"));
        Assert.InRange(_screen.ToString().Length, 80, 4000);
    }

    [Fact]
    public void LineAboveTheLimit_IsRefusedAsAWhole()
    {
        Assert.Equal(["", "next"], Read(new string('x', LineEditor.LineCharsMax + 1) + "\rnext\r"));
        Assert.Contains("error: the line has more than", _screen.ToString(), StringComparison.Ordinal);
    }

    private List<string> Read(string input)
    {
        using StringReader terminal = new(input);
        LineEditor editor = new(
            ReadKey, _screen, static () => 80, new CommandHistory(null), static text => Completion.Of(["user/17"], text),
            _ => terminal.Peek() is not ('|' or -1));
        List<string> lines = [];
        while (editor.Read("> ") is { } line) lines.Add(line);
        return lines;

        ConsoleKeyInfo? ReadKey() => terminal.Read() switch
        {
            -1 => null,
            '|' => ReadKey(),
            int code => new((char)code, code < ' ' ? (ConsoleKey)code : ConsoleKey.None, shift: false, alt: false, control: false),
        };
    }
}
