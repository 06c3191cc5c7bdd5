using System.Globalization;
using System.Text.RegularExpressions;

namespace Quorleans.Client.States.Databases;

/// <summary>One value of <c>--map</c>: the grains to which rows of Orleans' ADO.NET provider belong.</summary>
/// <param name="Rows">The state's name, or <c>NAME@CLASS</c>.</param>
/// <param name="Type">The grain type; null if the rows are left out.</param>
/// <param name="Keys">The kind of the grains' keys.</param>
/// <param name="Digits">For <see cref="Lower"/> and <see cref="Upper"/>: numbers are filled with zeros to this length.</param>
internal sealed partial record StateMap(string Rows, string? Type, string Keys, int Digits)
{
    /// <summary>The kinds of keys. The last two are strings of which some look like hexadecimal numbers.</summary>
    public const string Guid = "guid", Integer = "integer", String = "string", Lower = "lower", Upper = "upper";

    /// <summary>Reads <c>STATE[@CLASS]=TYPE:KEYS</c> or <c>STATE[@CLASS]=skip</c>.</summary>
    /// <exception cref="ClientException">The text has another form.</exception>
    public static StateMap Parse(string text)
    {
        Match match = Syntax().Match(text);
        if (!match.Success || match.Groups["type"].Value == "TYPE")
        {
            throw ClientException.Usage($"--map {GrainText.Quote(text)} is not STATE=TYPE:KEYS or STATE=skip. TYPE is the grain type, such "
                + "as cart for the class CartGrain. KEYS is guid, integer, string, lower or upper");
        }

        int digits = match.Groups["digits"] is { Success: true } given ? int.Parse(given.ValueSpan, CultureInfo.InvariantCulture) : 0;
        return new(match.Groups["rows"].Value, match.Groups["type"] is { Success: true } type ? type.Value : null,
            match.Groups["keys"].Value, digits);
    }

    /// <summary>Whether this is for rows of one class, under a name.</summary>
    public bool IsForClassOf(string name) => Rows.StartsWith(name + "@", StringComparison.Ordinal);

    /// <summary>The keys of this type's grains that have a row's columns; none if the type has other keys.</summary>
    /// <param name="key">The columns.</param>
    /// <param name="form">Their form.</param>
    /// <param name="listed">The string keys that the user has listed for them. They may be meant for another type.</param>
    public IEnumerable<string> KeysOf(SqlKey key, KeyForm form, IEnumerable<string> listed) => (Keys, form) switch
    {
        (Guid, KeyForm.Guid) or (Integer, KeyForm.Integer) or (String or Lower or Upper, KeyForm.Text) => [key.Spell(form)],
        (String, _) => listed,
        (Lower or Upper, _) => listed.Append(key.Spell(form, Keys == Upper, Digits)),
        _ => [],
    };

    [GeneratedRegex(
        @"\A(?<rows>.*)=(?:skip|(?<type>[^=/]+):(?:(?<keys>guid|integer|string)|(?<keys>lower|upper)(?<digits>[1-9][0-9]?)?))\z",
        RegexOptions.Singleline)]
    private static partial Regex Syntax();
}
