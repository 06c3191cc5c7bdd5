using System.Globalization;
using System.Text;

namespace Quorleans.Hosting;

/// <summary>The ways to write a grain's key.</summary>
internal enum KeyForm
{
    /// <summary>As Orleans stores it: a Guid as 32 digits, an integer in hexadecimal, and an extension after a <c>+</c>.</summary>
    Stored,
    Decimal,

    /// <summary>An integer after <c>0x</c>.</summary>
    Hexadecimal,
    Guid,
}

/// <summary>The name of a grain as a person has typed it. <see cref="GrainNames"/> prints names.</summary>
/// <param name="Key">The typed key.</param>
/// <param name="Readings">The grains that it may stand for, each once. There is at least one.</param>
internal sealed record GrainName(string Key, (GrainId Grain, KeyForm Form)[] Readings)
{
    /// <summary>The values of <c>--key-type</c>.</summary>
    public const string Text = "text", Integer = "integer", Base64 = "base64";

    public GrainType Type => Readings[0].Grain.Type;

    /// <summary>Reads a key. A backslash may stand for itself, or begin one of the escapes that the tools print.</summary>
    /// <param name="type">The grain type.</param>
    /// <param name="key">The key.</param>
    /// <param name="keyType">The value of <c>--key-type</c>, which leaves one reading; or null.</param>
    /// <exception cref="FormatException">The key is not of that type.</exception>
    public static GrainName Parse(GrainType type, string key, string? keyType)
    {
        string head = key.Split('+', 2)[0];
        List<(string Key, KeyForm Form)> forms = [(key, KeyForm.Stored)];
        if (ReadNumber(head) is (string stored, KeyForm form)) forms.Add((stored + key[head.Length..], form));
        IEnumerable<(byte[] Key, KeyForm Form)> keys = keyType switch
        {
            Text => [(Encoding.UTF8.GetBytes(key), KeyForm.Stored)],
            Integer when forms[^1].Form is KeyForm.Decimal or KeyForm.Hexadecimal =>
                [(Encoding.UTF8.GetBytes(forms[^1].Key), KeyForm.Stored)],
            Integer => throw new FormatException("is no integer key; write 42 or 42+extension"),
            Base64 when System.Buffers.Text.Base64.IsValid(key) => [(Convert.FromBase64String(key), KeyForm.Stored)],
            Base64 => throw new FormatException("is not Base64"),
            _ => from one in forms
                 from bytes in (byte[][])[Encoding.UTF8.GetBytes(one.Key), TextEscaper.Unescape(one.Key)]
                 select (bytes, one.Form),
        };
        IEnumerable<(GrainId Grain, KeyForm Form)> readings = keys.Select(one => (new GrainId(type, new IdSpan(one.Key)), one.Form));
        return new(key, [.. readings.DistinctBy(static one => one.Grain)]);
    }

    /// <summary>The grains that it stands for in a type whose keys people write in some form.</summary>
    public GrainId[] In(KeyForm form) =>
        Readings.Where(one => one.Form == form || (one.Form, form) is (KeyForm.Hexadecimal, KeyForm.Decimal)).ToArray() is [_, ..] fitting
            ? [.. fitting.Select(static one => one.Grain)]
            : In(KeyForm.Stored);

    private static (string Stored, KeyForm Form)? ReadNumber(string head)
    {
        if (Guid.TryParse(head, out Guid guid)) return (guid.ToString("N"), KeyForm.Guid);
        bool isHex = head.StartsWith("0x", StringComparison.Ordinal);
        NumberStyles style = isHex ? NumberStyles.AllowHexSpecifier : NumberStyles.AllowLeadingSign;
        return long.TryParse(head.AsSpan(isHex ? 2 : 0), style, CultureInfo.InvariantCulture, out long number)
            ? (number.ToString("X", CultureInfo.InvariantCulture), isHex ? KeyForm.Hexadecimal : KeyForm.Decimal)
            : null;
    }
}
