using System.Globalization;
using System.Text.Json;

namespace Quorleans.Sql;

/// <summary>An enum as a type of the engine. Its labels are the declared and the stored values, in the order of their numbers.</summary>
internal sealed class EnumType
{
    // Each use of a column repeats all labels in the plan.
    private const int MostValues = 10_000;
    private readonly Dictionary<decimal, byte[]> _labels = [];

    public EnumType(Declared declared, string name)
    {
        (Declared, Name) = (declared, name);
        foreach (decimal number in Members.Values.DefaultIfEmpty()) Add(number);
    }

    public Declared Declared { get; }

    /// <summary>Its name in SQL, with quotes.</summary>
    public string Name { get; }

    /// <summary>The declared numbers by their names.</summary>
    public Dictionary<string, decimal> Members => Declared.Class!.Values!;

    /// <summary>Whether it has too many values for a type. Its columns are text then.</summary>
    public bool IsFull => _labels.Count >= MostValues;

    /// <summary>The labels of the type, once all rows are read.</summary>
    public string[] Labels { get; set; } = [];

    /// <summary>The numbers of the labels, in order.</summary>
    public IEnumerable<decimal> Numbers => _labels.Keys.Order();

    /// <summary>The name of a number, or else its digits.</summary>
    public string LabelOf(decimal number) => Declared.Class!.NameOf(number) ?? number.ToString(CultureInfo.InvariantCulture);

    /// <summary>Notes a stored number, and returns its label with JSON's escapes.</summary>
    public byte[] Add(decimal number)
    {
        if (_labels.TryGetValue(number, out byte[]? label)) return label;
        label = JsonEncodedText.Encode(LabelOf(number)).EncodedUtf8Bytes.ToArray();
        return IsFull ? label : _labels[number] = label;
    }

    /// <summary>The number of a name, of flags with commas, or of digits; null for any other text.</summary>
    public decimal? Parse(string text)
    {
        if (Members.TryGetValue(text, out decimal number)) return number;
        if (decimal.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out number)) return number;
        string[] flags = text.Split(',', StringSplitOptions.TrimEntries);
        return Declared.Class!.IsFlags && flags.All(Members.ContainsKey)
            ? (decimal)flags.Aggregate(Int128.Zero, (all, flag) => all | (Int128)Members[flag])
            : null;
    }

    /// <summary>A number in SQL. It is plain text if the type lacks it; no row is equal to it then.</summary>
    public string LiteralOf(decimal number) =>
        _labels.ContainsKey(number) ? $"({Engine.Text(LabelOf(number))}::{Name})" : Engine.Text(LabelOf(number));
}
