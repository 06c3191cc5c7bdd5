using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;
using System.Text.Unicode;

namespace Quorleans.Hosting.Browsing;

/// <summary>The elements that all views share. Each has a bounded size.</summary>
internal static partial class Show
{
    private const int NameBytes = 200, TextBytes = 64 << 10, HexBytes = 512, HexLine = 8;

    /// <summary>Stored bytes in one line, with invisible characters as escapes.</summary>
    public static string Name(ReadOnlySpan<byte> bytes, int most = NameBytes) =>
        TextEscaper.Escape(Beginning(bytes, most)) + (bytes.Length > most ? "…" : "");

    /// <inheritdoc cref="Name(ReadOnlySpan{byte}, int)"/>
    public static string Name(string text, int most = NameBytes) => Name(Encoding.UTF8.GetBytes(text), most);

    /// <summary>The beginning of a piece of JSON, with invisible characters as escapes.</summary>
    public static string Json(ReadOnlySpan<byte> json, int most) =>
        Encoding.UTF8.GetString(TextEscaper.EscapeJson(Beginning(json, most))) + (json.Length > most ? "…" : "");

    /// <summary>The beginning of plain JSON without the names of classes, which would fill a short line.</summary>
    public static string Preview(string json, int most) =>
        Json(Encoding.UTF8.GetBytes(ClassName().Replace(json[..Math.Min(json.Length, TextBytes)], "")), most);

    /// <summary>Short lines of JSON, whose own escapes stay as they are.</summary>
    public static Html JsonLines(string text) =>
        $"<pre>{string.Join('\n', text.Split('\n').Select(static line => Json(Encoding.UTF8.GetBytes(line), TextBytes)))}</pre>";

    /// <summary>An error, which may have stored text and several lines.</summary>
    public static Html Error(string text) => Lines(Encoding.UTF8.GetBytes(text), 4 << 10);

    /// <summary>The beginning of a value that is not JSON: as text if it is text, and otherwise in hexadecimal.</summary>
    public static Html Bytes(ReadOnlySpan<byte> value)
    {
        ReadOnlySpan<byte> start = Beginning(value, TextBytes);
        if (Utf8.IsValid(start) && !start.ContainsAnyInRange((byte)0, (byte)8)) return Lines(value, TextBytes);
        IEnumerable<string> lines = value[..Math.Min(value.Length, HexBytes)].ToArray().Chunk(HexLine).Select(static (line, i) =>
            string.Create(CultureInfo.InvariantCulture, $"{i * HexLine:x4}  {BitConverter.ToString(line).Replace('-', ' '),-23}  ")
            + string.Concat(line.Select(static one => one is >= 0x20 and < 0x7F ? (char)one : '.')));
        return $"{Note(value.Length > HexBytes ? $"The data is binary. These are its first {HexBytes} bytes." : "The data is binary.")}"
            + $"<pre>{string.Join('\n', lines)}</pre>";
    }

    public static string Size(long bytes) => bytes switch
    {
        >= 1 << 30 => string.Create(CultureInfo.InvariantCulture, $"{bytes / (double)(1 << 30):F1} GiB"),
        >= 1 << 20 => string.Create(CultureInfo.InvariantCulture, $"{bytes / (double)(1 << 20):F1} MiB"),
        >= 1 << 10 => string.Create(CultureInfo.InvariantCulture, $"{bytes / (double)(1 << 10):F1} KiB"),
        _ => Count(bytes, "byte"),
    };

    public static string Count(long number, string noun) => FormattableString.Invariant($"{number:N0} {noun}{(number == 1 ? "" : "s")}");

    public static string Time(DateTimeOffset time) => Archive.TimeRange.Format(time.ToUnixTimeMilliseconds());

    public static Html Note(string text) => $"<p class=\"soft\">{text}</p>";

    public static Html Warning(string text) => $"<div class=\"warning\" role=\"note\">{Error(text)}</div>";

    public static Html Link(Address address, string text) => $"<a href=\"{address}\">{text}</a>";

    /// <summary>The link to a list's next page; null on the last one.</summary>
    public static Html? Next(Address? address, string text = "Next page") =>
        address is null ? null : Html.Of($"<p><a class=\"button\" rel=\"next\" href=\"{address}\">{text}</a></p>");

    public static Html Section(string title, Html? body) => $"<section><h2>{title}</h2>{body}</section>";

    /// <summary>A form that adds its fields to an address.</summary>
    public static Html Form(Address address, string action, params Html[] fields) =>
        $"<form>{address.Fields}{fields}<button>{action}</button></form>";

    public static Html Field(string label, string name, string? value) =>
        $"<label>{label}<input name=\"{name}\" value=\"{value}\" autocomplete=\"off\" autocapitalize=\"off\" spellcheck=\"false\"></label>";

    /// <summary>A table, or a note if it has no rows. On a narrow screen each cell has its column's name beside it.</summary>
    public static Html Table(string[] columns, IEnumerable<Html?[]> rows, string ifEmpty)
    {
        Html[] lines =
        [
            .. rows.Select(row => Html.Of(
                $"<tr>{row.Select((cell, i) => Html.Of($"<td data-label=\"{columns[i]}\"><div>{cell}</div></td>"))}</tr>")),
        ];
        if (lines.Length == 0) return Note(ifEmpty);
        return $"<table><thead><tr>{columns.Select(static name => Html.Of($"<th>{name}</th>"))}</tr></thead><tbody>{lines}</tbody></table>";
    }

    /// <summary>A cell whose text stays in one line.</summary>
    public static Html Cell(string text) => $"<span class=\"whole\">{text}</span>";

    /// <inheritdoc cref="Cell(string)"/>
    public static Html Cell(long number) => Cell(number.ToString(CultureInfo.InvariantCulture));

    /// <summary>The beginning of a text with several lines.</summary>
    public static Html Lines(ReadOnlySpan<byte> text, int most) =>
        $"<pre>{TextEscaper.Escape(Beginning(text, most), keepLines: true)}{(text.Length > most ? "…" : "")}</pre>";

    /// <summary>The first bytes. They do not end within a character of UTF-8.</summary>
    public static ReadOnlySpan<byte> Beginning(ReadOnlySpan<byte> bytes, int most)
    {
        if (bytes.Length <= most) return bytes;
        int end = most;
        while (end > most - 3 && (bytes[end] & 0xC0) == 0x80) end--;
        return bytes[..end];
    }

    [GeneratedRegex("""(?<=\{)"\$type":"[^"\\]*",""")]
    private static partial Regex ClassName();
}
