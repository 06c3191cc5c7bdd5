namespace Quorleans.Tests.Shared;

/// <summary>Values that take their full length in a run, because compression saves less than an eighth of them.</summary>
internal static class Filler
{
    /// <summary>A number, and then random ASCII characters that follow from it.</summary>
    public static string Text(long number, int length)
    {
        byte[] bytes = new byte[length];
        ulong state = (ulong)number;
        for (int i = 0; i < length; i++)
        {
            state = unchecked((state * 6364136223846793005) + 1442695040888963407);
            bytes[i] = (byte)(state >> 57);
        }

        number.TryFormat(bytes, out _, provider: System.Globalization.CultureInfo.InvariantCulture);
        return System.Text.Encoding.ASCII.GetString(bytes);
    }
}
