using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Nodes;
using nietras.SeparatedValues;
using Quorleans.MapReduce.Engine;

namespace Quorleans.MapReduce.Tests.Input;

/// <summary>
/// Compares the readers with Sep and System.Text.Json on seeded random files, intact and with one change. An intact file must give the
/// same records. A changed file must give the same records or an error, and an error if the other parser refuses it.
/// </summary>
[Slow]
public sealed class ParserComparisonTests : IDisposable
{
    private static readonly int Seeds = Environment.GetEnvironmentVariable("QUORLEANS_THOROUGH") == "1" ? 6000 : 1000;
    private static readonly string[] CsvParts = ["a", "b", "é", "7", " ", ",", ";", "\t", "|", "\"", "\n", "\r\n", "\\"];
    private static readonly string[] JsonParts = ["a", "é", "😀", " ", ",", "{", "}", "[", "]", "\"", "\\", "\n", "\t", "/", "u00e9"];
    private readonly JobFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Fact]
    public void IntactCsv_HasTheFieldsThatSepReads() => ForEachSeed(random =>
    {
        (char separator, string header, string rows) = Table(random);
        Assert.Equal(SepRows(header + rows, separator), CsvRows(header + rows, random));
    });

    [Fact]
    public void ChangedCsv_IsRefused_OrHasTheFieldsThatSepReads()
    {
        int refused = 0, compared = 0;
        ForEachSeed(random =>
        {
            (char separator, string header, string rows) = Table(random);
            string text = header + Change(rows, random, $"\"{separator}\n\\x");
            if (OrNull(() => CsvRows(text, random)) is not { } ours)
            {
                refused++;
                return;
            }

            // Sep lets a quote inside an unquoted field open a quoted part, keeps spaces around quotes, and ends rows at a single CR.
            if (IsBeyondRfc(text, separator)) return;
            compared++;
            List<string[]> expected = SepRows(text, separator);
            Assert.Equal(expected, ours);
        });
        Assert.All((int[])[refused, compared], static count => Assert.InRange(count, Seeds / 5, Seeds));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void IntactJson_HasThePropertiesThatSystemTextJsonReads(bool isByLine) => ForEachSeed(random =>
    {
        string text = Json(random, isByLine);
        Assert.Equal(ParsedRows(text, isByLine), JsonRows(text, isByLine, random));
    });

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void ChangedJson_IsRefusedOrRead_AsBySystemTextJson(bool isByLine)
    {
        int refused = 0;
        ForEachSeed(random =>
        {
            string intact = Json(random, isByLine), text = Change(intact, random, "{}[]\",:\\\nx1");
            List<string[]>? ours = OrNull(() => JsonRows(text, isByLine, random)), expected = OrNull(() => ParsedRows(text, isByLine));
            if (ours is null) refused++;

            // A comma too many or too few between the objects of a list is allowed, if every object is still read.
            if (!isByLine && expected is null && ours is not null && Without(text, ',') == Without(intact, ','))
                expected = ParsedRows(intact, isByLine);
            Assert.Equal(expected, ours);
        });
        Assert.InRange(refused, Seeds / 3, Seeds - (Seeds / 20));

        static string Without(string text, char c) => string.Concat(text.Where(other => other != c));
    }

    [Fact]
    public void UnescapedAndJoinedJson_HasTheSameText() => ForEachSeed(random =>
    {
        string value = Text(random, JsonParts);
        string path = _folder.Add("a", new JsonObject { ["t"] = value }.ToJsonString(OptionsOf(random, isIndented: true)));
        string text = Records.Read(path, RecordFormats.Json, 0, static (reader, record) =>
            Encoding.UTF8.GetString(reader.Unescape(reader.JoinLines(record).ToArray()))).Single();
        Assert.Equal($"{{\"t\": \"{value}\"}}", text);
    });

    private static void ForEachSeed(Action<Random> test)
    {
        for (int seed = 1; seed <= Seeds; seed++)
        {
            if (Record.Exception(() => test(new Random(seed))) is { } failure) Assert.Fail($"seed {seed}: {failure}");
        }
    }

    private static List<string[]>? OrNull(Func<List<string[]>> read)
    {
        try
        {
            return read();
        }
        catch (Exception e) when (e is MapReduceException or FormatException or JsonException or InvalidOperationException)
        {
            return null;
        }
    }

    private static string Text(Random random, string[] parts) => string.Concat(random.GetItems(parts, random.Next(5)));

    // Inserts a character, removes one, or cuts the text off.
    private static string Change(string text, Random random, string characters)
    {
        int at = random.Next(1, text.Length);
        while (char.IsSurrogate(text[at])) at--;
        return random.Next(4) switch
        {
            0 => text[..at],
            1 => text.Remove(at, 1),
            _ => text.Insert(at, characters[random.Next(characters.Length)].ToString()),
        };
    }

    private static (char Separator, string Header, string Rows) Table(Random random)
    {
        char separator = ",;\t|"[random.Next(4)];
        int columns = random.Next(2, 5);
        string end = random.Next(2) == 0 ? "\n" : "\r\n";
        IEnumerable<string> rows = Enumerable.Range(0, random.Next(1, 12))
            .Select(row => string.Join(separator, Enumerable.Range(1, columns - 1).Select(_ => Field()).Prepend($"r{row}")));
        string header = string.Join(separator, Enumerable.Range(0, columns).Select(static i => $"c{i}")) + end;
        return (separator, header, string.Join(end, rows) + (random.Next(3) == 0 ? "" : end));

        string Field()
        {
            string value = Text(random, CsvParts);
            bool needsQuotes = value.AsSpan().ContainsAny($"{separator}\"\n") || random.Next(4) == 0;
            return needsQuotes ? $"\"{value.Replace("\"", "\"\"", StringComparison.Ordinal)}\"" : value;
        }
    }

    // Whether the text has a quote inside an unquoted field, a space after a quoted one, or a single CR outside of quotes.
    private static bool IsBeyondRfc(string text, char separator)
    {
        bool isQuoted = false;
        for (int i = 1; i < text.Length; i++)
        {
            char before = text[i - 1];
            if (!isQuoted && text[i] == '"' && before != separator && before is not ('\n' or '"')) return true;
            if (!isQuoted && ((before == '"' && text[i] == ' ') || (before == '\r' && text[i] != '\n'))) return true;
            if (text[i] == '"') isQuoted = !isQuoted;
        }

        return false;
    }

    private List<string[]> CsvRows(string text, Random random) =>
        Records.Read(_folder.Add("a", text), RecordFormats.Csv(), random.Next(1, 100), static (reader, _) =>
        {
            Row row = new();
            reader.Split(row);
            return Enumerable.Range(0, row.Count).Select(i => row[i]).ToArray();
        });

    // Sep pads no row and drops no field. A row with values beyond the header, or with an open quote, must not have been accepted.
    private static List<string[]> SepRows(string text, char separator)
    {
        Assert.True(text.Count(static c => c == '"') % 2 == 0, "a quote is not closed");
        using SepReader reader =
            new Sep(separator).Reader(static o => o with { Unescape = true, DisableColCountCheck = true }).FromText(text);
        List<string[]> rows = [];
        foreach (SepReader.Row row in reader)
        {
            string[] fields = new string[row.ColCount];
            for (int i = 0; i < fields.Length; i++) fields[i] = row[i].ToString();
            Assert.All(fields.Skip(reader.Header.ColNames.Count), Assert.Empty);
            if (row.Span.ContainsAnyExcept(' ', '\t', separator)) rows.Add(fields);
        }

        return rows;
    }

    private static JsonSerializerOptions OptionsOf(Random random, bool isIndented) => new()
    {
        WriteIndented = isIndented,
        NewLine = random.Next(2) == 0 ? "\n" : "\r\n",
        Encoder = random.Next(2) == 0 ? null : JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
    };

    private static string Json(Random random, bool isByLine)
    {
        JsonSerializerOptions options = OptionsOf(random, isIndented: !isByLine && random.Next(2) == 0);
        JsonNode[] objects = [.. Enumerable.Range(0, random.Next(1, 6)).Select(_ => ObjectOf(0))];
        return isByLine
            ? string.Concat(objects.Select(item => item.ToJsonString(options) + options.NewLine))
            : new JsonArray(objects).ToJsonString(options);

        JsonNode ObjectOf(int depth) =>
            new JsonObject(Enumerable.Range(0, random.Next(4))
                .Select(i => KeyValuePair.Create($"p{Text(random, JsonParts)}{i}", ValueOf(depth))));

        JsonNode? ValueOf(int depth) => random.Next(depth < 2 ? 7 : 5) switch
        {
            0 => null,
            1 => JsonValue.Create(random.Next(-1000, 1000) / 8.0),
            2 => JsonValue.Create(true),
            3 or 4 => JsonValue.Create(Text(random, JsonParts)),
            5 => ObjectOf(depth + 1),
            _ => new JsonArray(ValueOf(depth + 1), ValueOf(depth + 1)),
        };
    }

    private List<string[]> JsonRows(string text, bool isByLine, Random random) => Records.Read(
        _folder.Add("a", text), isByLine ? RecordFormats.JsonLines : RecordFormats.Json, random.Next(1, 100),
        static (reader, _) => Records.Fields(reader));

    private static List<string[]> ParsedRows(string text, bool isByLine)
    {
        // If line feeds stand only at the end of a file, its carriage returns end the lines.
        char lineEnd = text.TrimEnd('\r', '\n').Contains('\n', StringComparison.Ordinal) ? '\n' : '\r';
        IEnumerable<JsonElement> objects = isByLine
            ? text.Split(lineEnd).Where(static line => line.Trim().Length > 0).Select(static line => JsonElement.Parse(line))
            : JsonElement.Parse(text).EnumerateArray();
        return [.. objects.Select(static item =>
            item.EnumerateObject().Select(static field => $"{field.Name}={TextOf(field.Value)}").ToArray())];

        static string? TextOf(JsonElement value) =>
            value.ValueKind is JsonValueKind.String or JsonValueKind.Null ? value.GetString() : value.GetRawText();
    }
}
