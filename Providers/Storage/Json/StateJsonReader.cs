using System.Text;
using Newtonsoft.Json;

namespace Quorleans.Providers.Storage.Json;

/// <summary>Reads the dates that Json.NET would change, and the texts that would take it too much memory.</summary>
internal sealed class StateJsonReader(TextReader text) : JsonTextReader(text)
{
    /// <summary>The length of the shortest string in <see cref="Known"/>.</summary>
    public const int LeastKnownLength = 64;

    private const string First = "0001-01-01T00:00:00", Last = "9999-12-31T23:59:59.9999999";
    private static readonly byte[][] LocalExtremes =
        [.. ((string[])[First + '+', First + '-', Last + '+', Last + '-']).Select(Encoding.ASCII.GetBytes)];

    /// <summary>Whether to look at the text of each date, which is slower. Default: false.</summary>
    public bool ChecksDates { get; init; }

    /// <summary>The texts for which the JSON has placeholders; null for none.</summary>
    public LongTexts? Texts { get; init; }

    /// <summary>Translates the tokens of dynamic objects; null if the JSON has none.</summary>
    public ExpandoTokens? Expandos { get; init; }

    /// <summary>Strings that replace equal ones, so that the copy of a large state shares them with the state; null for none.</summary>
    public HashSet<string>? Known { get; set; }

    /// <summary>Whether a record needs <see cref="ChecksDates"/>.</summary>
    public static bool HasLocalExtremes(ReadOnlySpan<byte> json)
    {
        foreach (byte[] extreme in LocalExtremes)
            if (json.IndexOf(extreme) >= 0) return true;
        return false;
    }

    /// <inheritdoc/>
    /// <remarks>A local <c>MinValue</c> or <c>MaxValue</c> stands for no time, so it is not converted to this zone.</remarks>
    public override DateTime? ReadAsDateTime()
    {
        if (!ChecksDates) return base.ReadAsDateTime();
        if (ReadAsString() is not { } date) return null;
        using JsonTextReader plain = new(new StringReader(JsonConvert.ToString(date)));
        DateTime? time = (date is [.. var clock, '+' or '-', _, _, ':', _, _] ? clock : null) switch
        {
            First => DateTime.SpecifyKind(DateTime.MinValue, DateTimeKind.Local),
            Last => DateTime.SpecifyKind(DateTime.MaxValue, DateTimeKind.Local),
            _ => plain.ReadAsDateTime(),
        };
        SetToken(time is null ? JsonToken.Null : JsonToken.Date, time, updateIndex: false);
        return time;
    }

    /// <inheritdoc/>
    /// <remarks>The text of a <c>$value</c> stays as it is, because the <c>$type</c> before it says whether it is a date.</remarks>
    public override bool Read()
    {
        if (TokenType == JsonToken.PropertyName && Expandos?.NextType is { } type) return ReadVariable(type);
        DateParseHandling dates = DateParseHandling;
        if (TokenType == JsonToken.PropertyName && Value is "$value") DateParseHandling = DateParseHandling.None;
        bool hasToken = base.Read();
        DateParseHandling = dates;
        RestoreText();
        Translate();
        return hasToken;
    }

    /// <inheritdoc/>
    public override string? ReadAsString()
    {
        string? value = base.ReadAsString();
        value = RestoreText() ?? value;
        return Translate() ?? value;
    }

    /// <inheritdoc/>
    public override byte[]? ReadAsBytes()
    {
        byte[]? value = base.ReadAsBytes();
        if (Texts?.FindBytes(value) is not { } bytes) return value;
        SetToken(JsonToken.Bytes, bytes, updateIndex: false);
        return bytes;
    }

    // Json.NET passes the value of an integer's token to an untyped variable as it is, whatever its type.
    private bool ReadVariable(Type type)
    {
        if (ReadAsString() is { } text && type != typeof(string))
            SetToken(JsonToken.Integer, ExpandoTokens.Parse(text, type), updateIndex: false);
        return TokenType != JsonToken.None;
    }

    private string? Translate()
    {
        string? replacement = Expandos?.Translate(TokenType, Value, Depth);
        if (replacement is not null) SetToken(TokenType, replacement, updateIndex: false);
        return replacement;
    }

    private string? RestoreText()
    {
        if ((Texts is null && Known is null) || TokenType != JsonToken.String) return null;
        string read = (string)Value!;
        string? value = Texts?.FindText(read, Known);
        if (value is null && (read.Length < LeastKnownLength || Known?.TryGetValue(read, out value) != true)) return null;
        SetToken(JsonToken.String, value, updateIndex: false);
        return value;
    }
}
