using System.Buffers;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using Spectre.Console;

namespace Quorleans.Client;

/// <summary>The output of commands: text, raw bytes, JSON lines and errors.</summary>
internal sealed class ClientOutput : IDisposable
{
    private static readonly JsonWriterOptions JsonOptions = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };
    private readonly Stream _raw;
    private readonly ArrayBufferWriter<byte> _line = new(256);

    /// <param name="raw">Standard output.</param>
    /// <param name="error">Standard error.</param>
    /// <param name="isTerminal">Whether standard output is a terminal. Values are then escaped, and colours are used.</param>
    public ClientOutput(Stream raw, TextWriter error, bool isTerminal)
    {
        _raw = raw;
        Out = new StreamWriter(raw, new UTF8Encoding(false), 4096, leaveOpen: true) { AutoFlush = true, NewLine = "\n" };
        Error = error;
        IsTerminal = isTerminal;
        Ansi = AnsiConsole.Create(new AnsiConsoleSettings
        {
            Out = new AnsiConsoleOutput(Out),
            Ansi = isTerminal ? AnsiSupport.Detect : AnsiSupport.No,
            ColorSystem = isTerminal ? ColorSystemSupport.Detect : ColorSystemSupport.NoColors,
            Interactive = isTerminal ? InteractionSupport.Detect : InteractionSupport.No,
        });
        Ansi.Profile.Width = isTerminal ? Math.Clamp(TerminalWidth(), 40, 200) : 160;
    }

    /// <summary>Standard output as text, UTF-8, flushed with each write.</summary>
    public TextWriter Out { get; }

    /// <summary>Standard error.</summary>
    public TextWriter Error { get; }

    /// <summary>Standard output for tables and colours; plain when it is not a terminal.</summary>
    public IAnsiConsole Ansi { get; }

    /// <summary>Whether standard output is a terminal.</summary>
    public bool IsTerminal { get; }

    /// <summary>Reads the terminal's current number of columns; 0 if it is unknown.</summary>
    public Func<int> Width { get; init; } = TerminalWidth;

    /// <summary>Whether standard error is a terminal.</summary>
    public bool IsErrorTerminal { get; init; }

    /// <summary>The console of this process.</summary>
    public static ClientOutput OfProcess() =>
        new(new PipeOutput(Console.OpenStandardOutput(), PipeOutput.StandardOutput), Console.Error, !Console.IsOutputRedirected) { IsErrorTerminal = !Console.IsErrorRedirected };

    /// <summary>Standard output for bytes that a command streams. Not closed by it.</summary>
    public Stream Raw => _raw;

    /// <summary>Writes raw bytes.</summary>
    public void WriteRaw(ReadOnlySpan<byte> bytes)
    {
        _raw.Write(bytes);
        _raw.Flush();
    }

    /// <summary>Writes one JSON object in a line of its own.</summary>
    public void WriteJson(Action<Utf8JsonWriter> members)
    {
        _line.ResetWrittenCount();
        using (Utf8JsonWriter writer = new(_line, JsonOptions))
        {
            writer.WriteStartObject();
            members(writer);
            writer.WriteEndObject();
        }

        _line.Write("\n"u8);
        WriteRaw(_line.WrittenSpan);
    }

    /// <summary>The prefix of each error message, such as a script's line number.</summary>
    public string ErrorPrefix { get; set; } = "";

    /// <summary>Writes the line with the error.</summary>
    public void WriteError(string message) => WriteProblem("error: ", message.ReplaceLineEndings(" "));

    /// <summary>Writes a line with a warning.</summary>
    public void WriteWarning(string message) => WriteProblem("warning: ", message);

    /// <inheritdoc/>
    public void Dispose() => Out.Dispose();

    // A terminal would break the message inside words. Other programs need it in one line.
    private void WriteProblem(string label, string message)
    {
        int width = IsErrorTerminal ? Width() : 0;
        Error.WriteLine(width > 0 ? WordWrap.After(label, ErrorPrefix + message, width) : label + ErrorPrefix + message);
    }

    private static int TerminalWidth()
    {
        try
        {
            return Console.WindowWidth;
        }
        catch (IOException)
        {
            return 100;
        }
    }
}
