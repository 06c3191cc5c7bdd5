using System.Buffers.Binary;
using System.Globalization;
using System.Text;

namespace Quorleans.Client.States.Databases;

/// <summary>The forms in which Orleans' ADO.NET provider stores a grain's key.</summary>
internal enum KeyForm
{
    /// <summary>A string that looks like neither of the others.</summary>
    Text,

    /// <summary>An integer, or a string of hexadecimal digits. Either may have an extension.</summary>
    Integer,

    /// <summary>A Guid, or a string of 32 hexadecimal digits. Either may have an extension.</summary>
    Guid,
}

/// <summary>The columns of a grain's key in the table <c>OrleansStorage</c>.</summary>
/// <param name="N0">The first half of a Guid; otherwise 0.</param>
/// <param name="N1">The second half of a Guid, or an integer; otherwise 0.</param>
/// <param name="Extension">The text after the number and its <c>+</c>, or the whole key.</param>
internal readonly record struct SqlKey(long N0, long N1, string? Extension)
{
    /// <summary>The columns that the provider makes of a string key; null if it stores the string as it is.</summary>
    public static (KeyForm Form, SqlKey Key)? OfNumberLike(string key)
    {
        GrainId grain = new(GrainType.Create("any"), IdSpan.Create(key));
        if (grain.TryGetGuidKey(out Guid guid, out string? extension))
        {
            ReadOnlySpan<byte> bytes = guid.ToByteArray();
            return (KeyForm.Guid,
                new(BinaryPrimitives.ReadInt64LittleEndian(bytes), BinaryPrimitives.ReadInt64LittleEndian(bytes[8..]), extension));
        }

        return grain.TryGetIntegerKey(out long number, out extension) ? (KeyForm.Integer, new(0, number, extension)) : null;
    }

    /// <summary>The form that has this hash under Orleans' default hasher; null if another hasher has made it.</summary>
    public KeyForm? FormOf(int hash)
    {
        foreach (KeyForm form in Forms())
        {
            byte[] bytes = [.. NumberBytes(form), .. Encoding.UTF8.GetBytes(Extension ?? "")];
            Array.Reverse(bytes);
            if (unchecked((int)StableHash.ComputeHash(bytes)) == hash) return form;
        }

        return null;
    }

    /// <summary>The forms that give these columns, the plainest first. Zeros are also the integer 0 and the empty Guid.</summary>
    public KeyForm[] Forms() => N0 != 0 ? [KeyForm.Guid]
        : N1 != 0 || Extension is null ? [KeyForm.Integer, KeyForm.Guid]
        : [KeyForm.Text, KeyForm.Integer, KeyForm.Guid];

    /// <summary>The key as Orleans spells it: an integer in upper case, and a Guid in lower case.</summary>
    public string Spell(KeyForm form) => Spell(form, isUpper: form == KeyForm.Integer, digits: 0);

    /// <summary>The key in a given spelling.</summary>
    /// <param name="form">Its form.</param>
    /// <param name="isUpper">Whether the digits A to F are in upper case.</param>
    /// <param name="digits">An integer is filled with zeros to this length.</param>
    public string Spell(KeyForm form, bool isUpper, int digits)
    {
        if (form == KeyForm.Text) return Extension!;
        string number = form == KeyForm.Guid
            ? new Guid(NumberBytes(form)).ToString("N")
            : N1.ToString("x", CultureInfo.InvariantCulture).PadLeft(digits, '0');
        return (isUpper ? number.ToUpperInvariant() : number) + (Extension is null ? "" : "+" + Extension);
    }

    private byte[] NumberBytes(KeyForm form)
    {
        byte[] bytes = new byte[16];
        BinaryPrimitives.WriteInt64LittleEndian(bytes, N0);
        BinaryPrimitives.WriteInt64LittleEndian(bytes.AsSpan(8), N1);
        return form switch { KeyForm.Guid => bytes, KeyForm.Integer => bytes[8..], _ => [] };
    }
}
