using System.Buffers;
using System.Text.Json;
using System.Text.Unicode;

namespace Quorleans.Providers.States;

/// <summary>
/// Checks serialized states for JSON and changes their white space. Numbers, escapes and the order of members stay as they are.
/// </summary>
internal static class StateText
{
    /// <summary>The levels of JSON that a state may have.</summary>
    public const int MaxDepth = 1_000;

    private static readonly SearchValues<byte> Marks = SearchValues.Create("\"{}[],: \t\r\n"u8);

    /// <summary>Whether the bytes are one JSON value in UTF-8.</summary>
    public static bool IsJson(ReadOnlySpan<byte> bytes)
    {
        if (!Utf8.IsValid(bytes)) return false;
        try
        {
            Utf8JsonReader json = new(bytes, new JsonReaderOptions { MaxDepth = MaxDepth });
            return json.Read() && json.TrySkip() && !json.Read();
        }
        catch (JsonException)
        {
            return false;
        }
    }

    /// <summary>
    /// Whether an object of valid JSON has its first <c>$id</c> or <c>$type</c> after another member. The serializers would skip it there,
    /// or take it for an entry of a dictionary.
    /// </summary>
    public static bool HasLateMetadata(ReadOnlySpan<byte> json) => json.IndexOf("\"$"u8) >= 0 && HasFlaw(json, isSpaceAllowed: true);

    /// <summary>Whether the bytes are JSON without white space and without late metadata. It takes one pass.</summary>
    public static bool IsCanonical(ReadOnlySpan<byte> bytes)
    {
        try
        {
            return Utf8.IsValid(bytes) && !HasFlaw(bytes, isSpaceAllowed: false) && bytes[^1] > ' ';
        }
        catch (JsonException)
        {
            return false;
        }
    }

    private static bool HasFlaw(ReadOnlySpan<byte> json, bool isSpaceAllowed)
    {
        const int id = 1, type = 2, other = 4;
        Span<byte> seen = stackalloc byte[MaxDepth + 2];
        Utf8JsonReader reader = new(json, new JsonReaderOptions { MaxDepth = MaxDepth });
        for (int end = 0; reader.Read();)
        {
            // Only a comma or a colon may lie between two tokens.
            int start = (int)reader.TokenStartIndex;
            if (!isSpaceAllowed && start > end && (start > end + 1 || json[end] <= ' ')) return true;
            end = start + reader.ValueSpan.Length + (json[start] == '"' ? 2 : 0);
            if (reader.TokenType == JsonTokenType.StartObject) seen[reader.CurrentDepth + 1] = 0;
            if (reader.TokenType != JsonTokenType.PropertyName) continue;
            int kind = reader.ValueSpan.SequenceEqual("$id"u8) ? id : reader.ValueSpan.SequenceEqual("$type"u8) ? type : other;
            ref byte before = ref seen[reader.CurrentDepth];
            if (kind != other && (before & (kind | other)) == other) return true;
            before |= (byte)kind;
        }

        return false;
    }

    /// <summary>Makes valid JSON of the beginning of an object or an array. A text that is cut off ends with an ellipsis.</summary>
    /// <returns>Null if the bytes are no such beginning.</returns>
    public static byte[]? Complete(ReadOnlySpan<byte> beginning)
    {
        const int textBytes = 1_000, longestEscape = 6;
        Utf8JsonReader json = new(beginning, isFinalBlock: false, new JsonReaderState(new JsonReaderOptions { MaxDepth = MaxDepth }));
        Stack<byte> open = new();
        int end = 0;
        try
        {
            while (json.Read())
            {
                if (json.TokenType == JsonTokenType.StartObject) open.Push((byte)'}');
                else if (json.TokenType == JsonTokenType.StartArray) open.Push((byte)']');
                else if (json.TokenType is JsonTokenType.EndObject or JsonTokenType.EndArray) open.Pop();
                if (json.TokenType != JsonTokenType.PropertyName) end = (int)json.BytesConsumed;
            }
        }
        catch (JsonException)
        {
            return null;
        }

        // The cut must not divide a character or an escape.
        for (int cut = end + textBytes; cut < Math.Min(beginning.Length, end + textBytes + longestEscape); cut++)
        {
            byte[] withText = [.. beginning[..cut], .. "…\""u8, .. open];
            if (IsJson(withText)) return withText;
        }

        byte[] whole = [.. beginning[..end], .. open];
        return IsJson(whole) ? whole : null;
    }

    /// <summary>Removes the white space of valid JSON. The provider's serializer finds the ids of objects only in this form.</summary>
    public static byte[] Compact(ReadOnlySpan<byte> json) => Format(json, isIndented: false);

    /// <summary>Gives each member and item of valid JSON its own line.</summary>
    public static byte[] Indent(ReadOnlySpan<byte> json) => Format(json, isIndented: true);

    private static byte[] Format(ReadOnlySpan<byte> json, bool isIndented)
    {
        ArrayBufferWriter<byte> result = new(json.Length + 1);
        int depth = 0;
        byte last = 0;
        while (!json.IsEmpty)
        {
            byte first = json[0];
            int length = first == '"'
                ? LengthOfString(json)
                : json.IndexOfAny(Marks) is >= 0 and int next ? Math.Max(1, next) : json.Length;
            ReadOnlySpan<byte> token = json[..length];
            json = json[length..];
            if (first <= ' ') continue;
            if (isIndented)
            {
                bool opened = last is (byte)'{' or (byte)'[', closes = first is (byte)'}' or (byte)']';
                if (closes) depth--;
                if (opened != closes || last == ',') BeginLine(result, depth);
                if (last == ':') result.Write(" "u8);
                if (first is (byte)'{' or (byte)'[') depth++;
                last = first;
            }

            result.Write(token);
        }

        return result.WrittenSpan.ToArray();
    }

    private static void BeginLine(ArrayBufferWriter<byte> result, int depth)
    {
        // Deeper levels would make the output grow with the square of the depth.
        const int mostLevels = 40;
        int length = 1 + 2 * Math.Min(depth, mostLevels);
        Span<byte> line = result.GetSpan(length)[..length];
        line.Fill((byte)' ');
        line[0] = (byte)'\n';
        result.Advance(length);
    }

    private static int LengthOfString(ReadOnlySpan<byte> json)
    {
        for (int at = 1; ; at += 2)
        {
            at += json[at..].IndexOfAny((byte)'"', (byte)'\\');
            if (json[at] == '"') return at + 1;
        }
    }
}
