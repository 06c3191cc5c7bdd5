using System.Globalization;
using System.Text;

namespace Quorleans.Providers.States;

/// <summary>Orleans stores a Guid key as 32 digits, an integer key in hexadecimal, and an extension after a <c>+</c>.</summary>
internal static class TypedKeys
{
    /// <summary>The stored form of a typed Guid key; null if the text is none.</summary>
    public static IdSpan? OfGuid(string key) => key.Split('+', 2) is var parts && Guid.TryParse(parts[0], out Guid guid)
        ? Join(guid.ToString("N"), parts)
        : null;

    /// <summary>The stored form of a typed integer key; null if the text is none.</summary>
    public static IdSpan? OfInteger(string key) =>
        key.Split('+', 2) is var parts
        && long.TryParse(parts[0], NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out long number)
            ? Join(number.ToString("X", CultureInfo.InvariantCulture), parts)
            : null;

    private static IdSpan Join(string key, string[] parts) =>
        new(Encoding.UTF8.GetBytes(parts is [_, var extension] ? $"{key}+{extension}" : key));
}
