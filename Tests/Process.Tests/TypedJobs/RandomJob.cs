namespace Quorleans.Processes.Tests.TypedJobs;

/// <summary>The source, the input files and the options of a generated job.</summary>
internal sealed class RandomJob
{
    private readonly Random _random;
    private readonly RandomRecord _record;
    private readonly List<string> _objects = [];

    public RandomJob(int seed, string folder)
    {
        Seed = seed;
        _random = new Random(seed);
        List<string> source = [];
        _record = new RandomRecord($"Record{seed}", _random, source);
        string format = seed % 2 == 0 ? "csv" : "jsonl";
        string inputs = Directory.CreateDirectory(Path.Combine(folder, Name)).FullName;
        int files = _random.Next(1, 4);
        for (int i = 0; i < files; i++) WriteFile(Path.Combine(inputs, $"{i}.{format}"), isTable: format == "csv");
        Options = ["--input", inputs, "--format", format, "--reducers", $"{_random.Next(1, 5)}", "--max-bad-records", $"{Bad.Count}"];
        if (_random.OneIn(2)) Options.AddRange("--maps", $"{_random.Next(1, 7)}");
        Source = $$"""
            {{string.Join('\n', source)}}
            public class {{Name}} : GroupingJob
            {
                public {{Name}}() => Group(
                    new {{_record.Name}}[] { {{string.Join(",\n", _objects)}} },
                    r => {{Select(_record.Members.Where(static member => member.Type.CanBeKey))}},
                    r => {{(_random.OneIn(3) ? Select(_record.Members) : "r")}}, {{_random.Pick("true", "false")}});
            }
            """;
    }

    public int Seed { get; }

    public string Name => $"Job{Seed}";

    public string Source { get; }

    public List<string> Options { get; }

    /// <summary>The records that the job must refuse.</summary>
    public List<(string Path, int Line)> Bad { get; } = [];

    private string Select(IEnumerable<RandomMember> members)
    {
        RandomMember[] parts = [.. _random.Shuffled(members).Take(_random.Next(1, 4))];
        string list = string.Join(", ", parts.Select(static part => $"r.{part.Name}"));
        return parts switch
        {
            [] => "1",

            // On their own, these two types have the codecs of earlier releases, which turn null into "", and the key -0 into 0.
            [{ TypeName: "string?" or "double" }] => $"({list}, 1)",
            _ => _random.OneIn(4) ? $"new {{ {list} }}" : $"({list})",
        };
    }

    private void WriteFile(string path, bool isTable)
    {
        RandomMember[] columns = _random.Shuffled(_record.Members.Where(member => !member.LacksValue(_random)));
        char separator = _random.Pick(',', ';');
        string end = _random.Pick("\n", "\r\n");
        string text = isTable ? string.Join(separator, ["unknown", .. columns.Select(column => column.FieldName(_random))]) + end : "";
        for (int rows = _random.Next(1, 15); rows > 0; rows--)
        {
            Sample row = isTable ? NextRow(columns, separator) : _record.NextJson(_random);
            if (row.Code is null) Bad.Add((path, text.Count('\n') + 1));
            else _objects.Add(row.Code);
            text += row.Text + end;
        }

        File.WriteAllText(path, text);
    }

    private Sample NextRow(RandomMember[] columns, char separator)
    {
        Sample[] fields = [.. _record.Members.Select(m => columns.Contains(m) ? m.Next(_random, isJson: false) : m.Missing)];
        string row = string.Join(separator, ["x", .. columns.Select(column => Quote(fields[column.Number].Text))]);
        return new Sample(_record.Code(fields), row, null);
    }

    private string Quote(string field) =>
        field.AsSpan().ContainsAny(",;\"\n") || _random.OneIn(5) ? $"\"{field.Replace("\"", "\"\"", StringComparison.Ordinal)}\"" : field;
}
