namespace Quorleans.Processes.Tests.TypedJobs;

/// <summary>A generated record, struct or class.</summary>
internal sealed class RandomRecord
{
    private readonly string _kind;

    /// <param name="source">Gets the declarations of this type and of those in it.</param>
    public RandomRecord(string name, Random random, List<string> source, int depth = 0)
    {
        Name = name;
        _kind = random.Pick("record", "record struct", "class");
        int count = random.Next(1, depth == 0 ? 9 : 4);
        Members = [.. Enumerable.Range(0, count).Select(i => NewMember(i, NewType($"{name}_{i}", random, source, depth), random))];
        if (depth == 0) Members = [.. Members.Select(member => member with { IsLenient = member.IsPlainTextParameter && random.OneIn(2) })];
        IEnumerable<string> parameters = from member in Members
                                         where member.IsParameter
                                         orderby member.Default is not null
                                         select member.Declare("");
        IEnumerable<string> properties = from member in Members where !member.IsParameter select member.Declare(random.Pick("set", "init"));
        source.Add($"public {_kind} {name}({string.Join(", ", parameters)}) {{ {string.Join(' ', properties)} }}");
    }

    public string Name { get; }

    public RandomMember[] Members { get; }

    /// <summary>The expression that creates an object; null if the record is bad.</summary>
    public string? Code(Sample[] fields)
    {
        if (fields.Any(static field => field.Code is null)) return null;
        IEnumerable<string> arguments = from m in Members where m.IsParameter select $"{m.Name}: {fields[m.Number].Code}";
        IEnumerable<string> properties = from m in Members where !m.IsParameter select $"{m.Name} = {fields[m.Number].Code}";
        return $"new {Name}({string.Join(", ", arguments)}) {{ {string.Join(", ", properties)} }}";
    }

    public Sample NextJson(Random random)
    {
        Sample[] fields = [.. Members.Select(member => member.Next(random, isJson: true))];
        IEnumerable<string> properties = from member in Members
                                         let json = fields[member.Number].Json
                                         where json is not null
                                         select $"\"{member.FieldName(random)}\": {json}";
        if (random.OneIn(3)) properties = properties.Append("\"unknown\":[{}]");
        return Sample.Raw(Code(fields), $"{{{string.Join(',', random.Shuffled(properties))}}}");
    }

    private RandomMember NewMember(int number, FieldType type, Random random) => new(
        number, type, IsParameter: _kind != "class" && !random.OneIn(3), IsNullable: random.OneIn(3),
        Default: random.OneIn(3) ? type.Default : null, IsRenamed: random.OneIn(6));

    private static FieldType NewType(string name, Random random, List<string> source, int depth)
    {
        if (depth == 3 || !random.OneIn(4)) return random.Pick(FieldType.Scalars);
        if (random.OneIn(2)) return NewType(name, random, source, depth + 1).InCollection(random);
        RandomRecord inner = new(name, random, source, depth + 1);
        return new FieldType(name, inner.NextJson, CanBeKey: inner._kind != "class" && inner.Members.All(static m => m.Type.CanBeKey))
        {
            IsObject = inner._kind != "record struct",
        };
    }
}
