namespace Quorleans.Linearizability;

/// <summary>
/// The value of a key, as its length and two polynomial hashes modulo 2^61-1. An append takes two multiplications, whatever the length of the
/// value, and a comparison takes a few instructions. The probability that two different values compare equal is about
/// length² / 2^122.
/// </summary>
internal readonly record struct RegisterState(int Length, ulong First, ulong Second)
{
    private const ulong Modulus = (1UL << 61) - 1;
    private const ulong FirstBase = 0x0b4c_1f5d_93a7_2e61;
    private const ulong SecondBase = 0x1d6e_84b3_27f0_5c9b;

    /// <summary>The key has no value.</summary>
    public static readonly RegisterState Absent = new(-1, 0, 0);

    /// <summary>The key has a value that no operation of the history reveals.</summary>
    public static readonly RegisterState Unseen = new(-2, 0, 0);

    /// <summary>The state for a value; null means absence.</summary>
    public static RegisterState Of(string? value)
    {
        if (value is null) return Absent;
        ulong first = 0, second = 0;
        foreach (char c in value)
        {
            first = Add(Multiply(first, FirstBase), c + 1UL);
            second = Add(Multiply(second, SecondBase), c + 1UL);
        }

        return new RegisterState(value.Length, first, second);
    }

    /// <summary>The powers of the hash bases for a text of some length, by which <see cref="Append"/> multiplies.</summary>
    public static (ulong First, ulong Second) Shift(int length) => (Power(FirstBase, length), Power(SecondBase, length));

    /// <summary>The state after a value was appended to this one.</summary>
    public RegisterState Append(in RegisterState tail, (ulong First, ulong Second) shift) => Length < 0
        ? tail
        : new RegisterState(Length + tail.Length, Add(Multiply(First, shift.First), tail.First), Add(Multiply(Second, shift.Second), tail.Second));

    private static ulong Power(ulong x, int exponent)
    {
        ulong result = 1;
        for (; exponent > 0; exponent >>= 1)
        {
            if ((exponent & 1) != 0) result = Multiply(result, x);
            x = Multiply(x, x);
        }

        return result;
    }

    private static ulong Add(ulong a, ulong b)
    {
        ulong sum = a + b;
        return sum >= Modulus ? sum - Modulus : sum;
    }

    private static ulong Multiply(ulong a, ulong b)
    {
        ulong high = Math.BigMul(a, b, out ulong low);
        return Add(low & Modulus, (high << 3) | (low >> 61));
    }
}
