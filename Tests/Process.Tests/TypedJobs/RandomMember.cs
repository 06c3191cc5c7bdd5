namespace Quorleans.Processes.Tests.TypedJobs;

/// <summary>A generated member, and the model of the rule: it gets its field, or what it declares, or the record is bad.</summary>
/// <param name="Default">The declared value, if there is one.</param>
internal sealed record RandomMember(int Number, FieldType Type, bool IsParameter, bool IsNullable, string? Default, bool IsRenamed)
{
    /// <summary>The start of the name of each lenient member. Only those may cause a warning.</summary>
    public const string LenientName = "OptionalId";

    /// <summary>Whether it is a text parameter of the outermost record without [JsonRequired]. It gets "" if JSON has no value.</summary>
    public bool IsLenient { get; init; }

    public bool IsPlainTextParameter => IsParameter && TypeName == "string" && Default is null;

    public string Name => IsLenient ? $"{LenientName}{Number}" : $"ItemId{Number}";

    public string TypeName => IsNullable ? $"{Type.Name}?" : Type.Name;

    public Sample Missing => new(Fallback, "", null);

    private string? Fallback => Default ?? (IsNullable ? "null" : null);

    public string Declare(string setter)
    {
        string attribute = IsRenamed ? $"[property: JsonPropertyName(\"other{Number}\")] " : "";
        bool isLenientByDefault = IsPlainTextParameter || (IsParameter && Type.IsObject && !IsNullable);
        if (isLenientByDefault && !IsLenient) attribute += "[property: JsonRequired] ";
        if (IsParameter) return $"{attribute}{TypeName} {Name}{(Default is null ? "" : $" = {Default}")}";
        string required = Fallback is null ? "required " : "";
        return $"{attribute}public {required}{TypeName} {Name} {{ get; {setter}; }}{(Default is null ? "" : $" = {Default};")}";
    }

    public string FieldName(Random random)
    {
        if (IsRenamed) return $"other{Number}";
        return IsLenient ? Name : random.Pick(Name, $"item_id_{Number}", $"ITEM ID {Number}", $"itemId{Number}");
    }

    /// <summary>Members that need a value seldom lack it, so that most records are good.</summary>
    public bool LacksValue(Random random) => random.OneIn(Fallback is null && !IsLenient ? 40 : 3);

    public Sample Next(Random random, bool isJson)
    {
        bool isText = Type.Name == "string";
        if (!isText && random.OneIn(100)) return Sample.Quoted(null, "n/a");
        if (!LacksValue(random)) return Type.Next(random);
        Sample empty = Sample.Quoted(isText ? "\"\"" : Fallback, "");
        // A JSON string for bytes is Base64, in which the empty string is the empty array.
        if (isJson && Type.Name == "byte[]") empty = empty with { Code = "[]" };
        string? absent = IsLenient ? empty.Code : Fallback;
        return isJson ? random.Pick(empty, Missing with { Code = absent }, Sample.Raw(absent, "null")) : empty;
    }
}
