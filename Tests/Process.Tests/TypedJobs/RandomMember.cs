namespace Quorleans.Processes.Tests.TypedJobs;

/// <summary>A generated member, and the model of the rule: it gets its field, or what it declares, or the record is bad.</summary>
/// <param name="Default">The declared value, if there is one.</param>
internal sealed record RandomMember(int Number, FieldType Type, bool IsParameter, bool IsNullable, string? Default, bool IsRenamed)
{
    public string Name => $"ItemId{Number}";

    public string TypeName => IsNullable ? $"{Type.Name}?" : Type.Name;

    public Sample Missing => new(Fallback, "", null);

    private string? Fallback => Default ?? (IsNullable ? "null" : null);

    public string Declare(string setter)
    {
        string attribute = IsRenamed ? $"[property: JsonPropertyName(\"other{Number}\")] " : "";
        if (IsParameter) return $"{attribute}{TypeName} {Name}{(Default is null ? "" : $" = {Default}")}";
        string required = Fallback is null ? "required " : "";
        return $"{attribute}public {required}{TypeName} {Name} {{ get; {setter}; }}{(Default is null ? "" : $" = {Default};")}";
    }

    public string FieldName(Random random) =>
        IsRenamed ? $"other{Number}" : random.Pick(Name, $"item_id_{Number}", $"ITEM ID {Number}", $"itemId{Number}");

    /// <summary>Members that need a value seldom lack it, so that most records are good.</summary>
    public bool LacksValue(Random random) => random.OneIn(Fallback is null ? 40 : 3);

    public Sample Next(Random random, bool isJson)
    {
        bool isText = Type.Name == "string";
        if (!isText && random.OneIn(100)) return Sample.Quoted(null, "n/a");
        if (!LacksValue(random)) return Type.Next(random);
        Sample empty = Sample.Quoted(isText ? "\"\"" : Fallback, "");
        return isJson ? random.Pick(empty, Missing, Sample.Raw(Fallback, "null")) : empty;
    }
}
