using System.Buffers;
using System.Globalization;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Unicode;
using Quorleans.Providers.States;

namespace Quorleans.Client.States;

/// <summary>
/// Writes states and reminders as JSON lines. <see cref="JsonLinesSource"/> reads them;
/// <c>docs/internals/grain-states.md</c> has the format.
/// </summary>
/// <param name="isTerminal">Whether a terminal gets the lines, which must not interpret the text of a state.</param>
internal sealed class GrainLines(bool isTerminal)
{
    /// <summary>The format of an export.</summary>
    public const int Format = 1;

    // Escapes can make a text six times as long.
    private const int MaxTextBytes = 1 << 20;
    private static readonly JsonWriterOptions Options = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };
    private readonly ArrayBufferWriter<byte> _line = new();

    /// <summary>The line of a state, from which an import gets the same bytes. It is valid until the next call, as all lines are.</summary>
    public ReadOnlyMemory<byte> Of(StateItem state, string? etag) => Write(json =>
    {
        WriteNames(json, state.Scope, state.Grain, "name", state.Name);
        json.WriteString("etag", etag);
        if (state.Content is not { } content)
        {
            json.WriteBoolean("cleared", true);
        }
        else if (StateText.IsCanonical(content) && content[0] != 'n')
        {
            json.WritePropertyName("state");
            json.WriteRawValue(content, skipInputValidation: true);
        }
        else if (content.Length <= MaxTextBytes && Utf8.IsValid(content) && !content.AsSpan().ContainsAnyInRange((byte)0, (byte)8))
        {
            json.WriteString("stateText", content);
        }
        else
        {
            json.WriteBase64String("stateBase64", content);
        }
    });

    /// <summary>The line of a state without its content.</summary>
    public ReadOnlyMemory<byte> Of(StateEntry entry) => Write(json =>
    {
        WriteNames(json, entry.Scope, entry.Grain, "name", entry.Name);
        json.WriteString("etag", entry.ETag.Text);
        json.WriteNumber("bytes", entry.Bytes);
        if (!entry.Record.Exists) json.WriteBoolean("cleared", true);
    });

    /// <summary>The line of a reminder.</summary>
    public ReadOnlyMemory<byte> Of(ReminderItem reminder) => Write(json =>
    {
        WriteNames(json, reminder.Scope, reminder.Grain, "reminder", reminder.Name);
        json.WriteString("startAt", reminder.Entry.StartAt);
        json.WriteString("period", reminder.Entry.Period.ToString("c", CultureInfo.InvariantCulture));
    });

    /// <summary>The first line of an export.</summary>
    public ReadOnlyMemory<byte> Begin(DateTimeOffset time) => Write(json =>
    {
        json.WriteString("export", "begin");
        json.WriteNumber("format", Format);
        json.WriteString("time", time.UtcDateTime);
    });

    /// <summary>The last line of an export, which shows that it is complete.</summary>
    public ReadOnlyMemory<byte> End(long states, long reminders) => Write(json =>
    {
        json.WriteString("export", "end");
        json.WriteNumber("states", states);
        json.WriteNumber("reminders", reminders);
    });

    /// <summary>A line with any members.</summary>
    public ReadOnlyMemory<byte> Write(Action<Utf8JsonWriter> members)
    {
        _line.ResetWrittenCount();
        using (Utf8JsonWriter json = new(_line, Options))
        {
            json.WriteStartObject();
            members(json);
            json.WriteEndObject();
        }

        _line.Write("\n"u8);
        return isTerminal ? TextEscaper.EscapeJson(_line.WrittenSpan) : _line.WrittenMemory;
    }

    private static void WriteNames(Utf8JsonWriter json, StateScope scope, GrainId grain, string member, string name)
    {
        json.WriteString("service", scope.ServiceId);
        if (scope.KeyPrefix.Length > 0) json.WriteString("prefix", scope.KeyPrefix);
        json.WriteBytes("type", grain.Type.AsSpan());
        json.WriteBytes("key", grain.Key.AsSpan());
        json.WriteString(member, name);
    }
}
