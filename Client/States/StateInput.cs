using System.Text;
using System.Text.Json;
using System.Text.Unicode;
using Quorleans.Providers.States;

namespace Quorleans.Client.States;

/// <summary>
/// Checks the JSON that a user gives as a state. The console does not have the state's class, so it looks for common mistakes.
/// </summary>
internal static class StateInput
{
    /// <summary>The problem of <see cref="StateText.HasLateMetadata"/>.</summary>
    public const string LateMetadata = "has \"$id\" or \"$type\" after other members of an object, where a grain cannot read them; "
        + "move them to its beginning";

    private const int MostCauseLength = 160;

    /// <summary>Reads JSON in UTF-8, or with a byte-order mark.</summary>
    /// <param name="input">The user's bytes.</param>
    /// <param name="name">Their name for messages.</param>
    /// <returns>The JSON in UTF-8, without white space.</returns>
    /// <exception cref="ClientException">It is no JSON, or a grain would silently lose a part of it.</exception>
    public static byte[] Read(byte[] input, string name)
    {
        byte[] json = ToUtf8(input)
            ?? throw ClientException.Usage($"{name} is not UTF-8; save it as UTF-8, or add --binary to store its bytes");
        if (json.AsSpan().Trim(" \t\r\n"u8).IsEmpty) throw ClientException.Usage($"{name} is empty; `grains delete` clears a state");
        try
        {
            using JsonDocument document = JsonDocument.Parse(
                json, new JsonDocumentOptions { MaxDepth = StateText.MaxDepth, AllowDuplicateProperties = false });
            JsonElement root = document.RootElement;
            if (root.ValueKind == JsonValueKind.Null) throw ClientException.Usage($"{name} is null; `grains delete` clears a state");
            if (root.ValueKind == JsonValueKind.Object
                && ((string[])["service", "type", "key", "etag"]).All(one => root.TryGetProperty(one, out _)))
                throw ClientException.Usage($"{name} is a line of `grains get --json` or of an export; give only its member \"state\"");
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            string where = e is JsonException { LineNumber: { } line, BytePositionInLine: { } at }
                ? $" in line {line + 1} at byte {at + 1}"
                : "";
            throw ClientException.Usage($"{name} is no valid JSON{where}: {CauseOf(e)}");
        }

        if (StateText.HasLateMetadata(json)) throw ClientException.Usage($"{name} {LateMetadata}");
        return PlainState.FindBrokenReference(json) is { } id
            ? throw ClientException.Usage(
                $"{name} has a \"$ref\" to {GrainText.Quote(id)}, but no object with that \"$id\"; copy the object there")
            : StateText.Compact(json);
    }

    /// <summary>Refuses JSON that the grain could not read in place of its state.</summary>
    /// <param name="json">The result of <see cref="Read"/>.</param>
    /// <param name="current">The stored state.</param>
    /// <exception cref="ClientException">The stored state is no JSON, or another kind of JSON value.</exception>
    public static void RequireSameKind(byte[] json, byte[] current)
    {
        const string remedy = "so the grain could not read this; --binary stores bytes without a check";
        if (!StateText.IsJson(current)) throw ClientException.Usage($"the stored state is not JSON, {remedy}");
        (string given, string stored) = (KindOf(json), KindOf(current));
        if (given != stored && stored != "null")
            throw ClientException.Usage($"the stored state is {stored} and the new one {given}, {remedy}");
    }

    /// <summary>The parser's reason, without its position. It may quote the input.</summary>
    public static string CauseOf(Exception e)
    {
        string cause = e.Message.Split(" LineNumber:")[0].Replace(" Change the reader options.", "", StringComparison.Ordinal).TrimEnd('.');
        return GrainText.Escape(
            cause.Length <= MostCauseLength ? cause : $"{cause[..(MostCauseLength / 2)]}…{cause[^(MostCauseLength / 2)..]}");
    }

    // The serializers read a list with and without the object around it.
    private static string KindOf(byte[] json) => PlainState.Of(json)[0] switch
    {
        (byte)'{' => "an object",
        (byte)'[' => "a list",
        (byte)'n' => "null",
        _ => "a single value",
    };

    private static byte[]? ToUtf8(byte[] input)
    {
        Encoding? marked = input switch
        {
            [0xFF, 0xFE, 0, 0, ..] => new UTF32Encoding(bigEndian: false, byteOrderMark: true, throwOnInvalidCharacters: true),
            [0xFF, 0xFE, ..] => new UnicodeEncoding(bigEndian: false, byteOrderMark: true, throwOnInvalidBytes: true),
            [0xFE, 0xFF, ..] => new UnicodeEncoding(bigEndian: true, byteOrderMark: true, throwOnInvalidBytes: true),
            [0xEF, 0xBB, 0xBF, ..] => new UTF8Encoding(encoderShouldEmitUTF8Identifier: true, throwOnInvalidBytes: true),
            _ => null,
        };
        if (marked is null) return Utf8.IsValid(input) && !input.AsSpan().Contains((byte)0) ? input : null;
        try
        {
            return Encoding.UTF8.GetBytes(marked.GetString(input.AsSpan(marked.Preamble.Length)));
        }
        catch (DecoderFallbackException)
        {
            return null;
        }
    }
}
