using System.CommandLine;
using System.Globalization;
using System.Numerics;

namespace Quorleans.Client;

/// <summary>Checks of option values that several commands share.</summary>
internal static class OptionRules
{
    /// <summary>Refuses empty bounds of a range, as a usage error. They usually come from a variable without a value, and would select more keys than the user wants.</summary>
    public static void RefuseEmpty(params Option<string?>[] bounds)
    {
        foreach (Option<string?> bound in bounds)
        {
            bound.Validators.Add(static result =>
            {
                if (result is { Implicit: false, Tokens: [{ Value: "" }] })
                    result.AddError($"{result.IdentifierToken?.Value} is empty. Leave it out if you want none.");
            });
        }
    }

    /// <summary>Refuses values outside a range, and values with a comma, as a usage error.</summary>
    public static void InRange<T>(this Option<T> option, T minimum, T maximum)
        where T : INumber<T> => option.Validators.Add(result =>
    {
        if (result.Implicit || result.Tokens.Count != 1) return;
        string text = result.Tokens[0].Value;
        // A value that is not a number is the parser's own error.
        if (!T.TryParse(text, CultureInfo.InvariantCulture, out T? value)) return;
        // .NET ignores commas between digits: 0,5 would be 5.
        if (text.Contains(',', StringComparison.Ordinal)) result.AddError($"{option.Name} is '{text}'; write a decimal point, and no commas.");
        else if (!(value >= minimum && value <= maximum))
            result.AddError(string.Create(CultureInfo.InvariantCulture, $"{option.Name} must be from {minimum} to {maximum}; {value} is not."));
    });
}
