using System.Globalization;
using Quorleans.Providers.Shapes;

namespace Quorleans.Providers.States;

/// <summary>Orleans stores a Guid key as 32 digits, an integer key in hexadecimal, and an extension after a <c>+</c>.</summary>
internal static class StoredKeys
{
    /// <summary>An integer or Guid key as people write it; null for other keys.</summary>
    public static string? Print(string key, KeyKinds kinds) => kinds switch
    {
        KeyKinds.Integer or KeyKinds.IntegerCompound => AsInteger(key),
        KeyKinds.Guid or KeyKinds.GuidCompound => AsGuid(key),
        _ => null,
    };

    /// <summary>A Guid key with its hyphens; null if the key is none.</summary>
    public static string? AsGuid(string key) => key.Split('+', 2)[0] is var head
        && Guid.TryParseExact(head, "N", out Guid guid) && guid.ToString("N") == head ? $"{guid}{key[head.Length..]}" : null;

    /// <summary>An integer key in decimal; null if the key is none.</summary>
    public static string? AsInteger(string key) => key.Split('+', 2)[0] is var head
        && long.TryParse(head, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out long number)
        && number.ToString("X", CultureInfo.InvariantCulture) == head
            ? number.ToString(CultureInfo.InvariantCulture) + key[head.Length..]
            : null;
}
