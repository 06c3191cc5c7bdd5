using System.Text;
using Newtonsoft.Json;

namespace Quorleans.Providers.Storage.Json;

/// <summary>Reads the dates that Json.NET would change, and the texts that would take it too much memory.</summary>
internal sealed class StateJsonReader : JsonTextReader
{
    /// <summary>The length of the shortest string in <see cref="Known"/>.</summary>
    public const int LeastKnownLength = 64;

    private const string First = "0001-01-01T00:00:00", Last = "9999-12-31T23:59:59.9999999";
    private static readonly byte[][] LocalExtremes =
        [.. ((string[])[First + '+', First + '-', Last + '+', Last + '-']).Select(Encoding.ASCII.GetBytes)];

    // Json.NET passes no reader to the callbacks of a contract. A read is synchronous, so they find it through their thread.
    [ThreadStatic]
    private static StateJsonReader? _innermost;

    private readonly StateJsonReader? _outer = _innermost;
    private ItemCounter? _items;

    /// <summary>Opens a reader. The same thread must dispose of it.</summary>
    public StateJsonReader(TextReader text) : base(text) => _innermost = this;

    /// <summary>The counter of this thread's innermost open reader; null if it has none.</summary>
    public static ItemCounter? CurrentItems => _innermost is { } reader ? reader._items ??= new(reader) : null;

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
        if (!ChecksDates) return Counted(base.ReadAsDateTime());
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
        bool hasToken = Counted(base.Read());
        DateParseHandling = dates;
        RestoreText();
        Translate();
        return hasToken;
    }

    /// <inheritdoc/>
    public override string? ReadAsString()
    {
        string? value = Counted(base.ReadAsString());
        value = RestoreText() ?? value;
        return Translate() ?? value;
    }

    /// <inheritdoc/>
    public override byte[]? ReadAsBytes()
    {
        // The base method calls Read for some forms of a byte array, which would count it twice.
        ItemCounter? items = _items;
        _items = null;
        byte[]? value;
        try
        {
            value = base.ReadAsBytes();
        }
        finally
        {
            _items = items;
        }

        _items?.NoteToken();
        if (Texts?.FindBytes(value) is not { } bytes) return value;
        SetToken(JsonToken.Bytes, bytes, updateIndex: false);
        return bytes;
    }

    /// <inheritdoc/>
    public override bool? ReadAsBoolean() => Counted(base.ReadAsBoolean());

    /// <inheritdoc/>
    public override int? ReadAsInt32() => Counted(base.ReadAsInt32());

    /// <inheritdoc/>
    public override double? ReadAsDouble() => Counted(base.ReadAsDouble());

    /// <inheritdoc/>
    public override decimal? ReadAsDecimal() => Counted(base.ReadAsDecimal());

    /// <inheritdoc/>
    public override DateTimeOffset? ReadAsDateTimeOffset() => Counted(base.ReadAsDateTimeOffset());

    /// <inheritdoc/>
    public override void Close()
    {
        if (_innermost == this) _innermost = _outer;
        base.Close();
    }

    private T Counted<T>(T result)
    {
        _items?.NoteToken();
        return result;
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
