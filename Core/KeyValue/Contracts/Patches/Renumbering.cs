namespace Quorleans.KeyValue;

/// <summary>
/// Adds an amount to the ids of objects in JSON while a patch copies it. An insertion into a list changes all later ids alike.
/// </summary>
/// <param name="Least">The lowest id that changes.</param>
/// <param name="Amount">The amount.</param>
internal readonly record struct Renumbering(int Least, int Amount)
{
    /// <summary>Finds the first id that changes, and whose <c>$</c> is within a range of a text.</summary>
    public bool TryFind(ReadOnlySpan<byte> text, int from, int to, out ObjectId id)
    {
        for (int at = from; Amount != 0 && at < to && text[at..to].IndexOf(ObjectId.Sign) is >= 0 and int found; at += found + 1)
            if (ObjectId.TryRead(text, at + found, out id) && id.Number >= Least) return true;
        id = default;
        return false;
    }
}

/// <summary>The text <c>$id":"</c> or <c>$ref":"</c>, and a number of up to nine digits without a leading zero.</summary>
/// <param name="Start">The position of the <c>$</c>.</param>
/// <param name="Digits">The position of the number.</param>
/// <param name="End">The position after it.</param>
/// <param name="Number">Its value.</param>
internal readonly record struct ObjectId(int Start, int Digits, int End, int Number)
{
    public const byte Sign = (byte)'$';
    public const int MostDigits = 9, MostBytes = 7 + MostDigits;

    public bool IsReference => Digits - Start == Reference.Length;

    private static ReadOnlySpan<byte> Definition => "$id\":\""u8;

    private static ReadOnlySpan<byte> Reference => "$ref\":\""u8;

    public static bool TryRead(ReadOnlySpan<byte> text, int start, out ObjectId id)
    {
        id = default;
        int name = text[start..].StartsWith(Definition) ? Definition.Length : text[start..].StartsWith(Reference) ? Reference.Length : 0;
        if (name == 0) return false;
        (int digits, int end, int number) = (start + name, start + name, 0);
        for (; end < text.Length && char.IsAsciiDigit((char)text[end]); end++)
        {
            if (end - digits == MostDigits || (end > digits && number == 0)) return false;
            number = (10 * number) + text[end] - '0';
        }

        id = new ObjectId(start, digits, end, number);
        return end > digits;
    }
}
