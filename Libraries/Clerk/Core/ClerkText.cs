using System.ComponentModel;
using System.Text;

namespace Quorleans.Clerk;

/// <summary>Converts text to UTF-8 and back. Invalid text is an error in both directions, because a replacement character would silently change data.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class ClerkText
{
    private static readonly UTF8Encoding s_utf8 = new(encoderShouldEmitUTF8Identifier: false, throwOnInvalidBytes: true);

    /// <summary>Encodes a key or a value.</summary>
    /// <param name="text">The text.</param>
    /// <param name="name">The name of the argument, for the error message.</param>
    /// <exception cref="ClerkException">The text contains an unpaired surrogate.</exception>
    public static byte[] Encode(string text, string name)
    {
        ArgumentNullException.ThrowIfNull(text, name);
        try
        {
            return s_utf8.GetBytes(text);
        }
        catch (EncoderFallbackException e)
        {
            throw new ClerkException(
                ClerkError.Invalid,
                OperationOutcome.DidNotHappen,
                $"The {name} is not valid text: it has an unpaired surrogate at character {e.Index}. Pass bytes if it is not text.");
        }
    }

    /// <summary>Decodes a value.</summary>
    /// <param name="bytes">The value.</param>
    /// <exception cref="ClerkException">The value is not UTF-8.</exception>
    public static string Decode(ReadOnlySpan<byte> bytes)
    {
        try
        {
            return s_utf8.GetString(bytes);
        }
        catch (DecoderFallbackException e)
        {
            throw new ClerkException(
                ClerkError.Invalid,
                OperationOutcome.DidNotHappen,
                $"The value is not UTF-8: an invalid byte at {e.Index}. Read it as bytes with GetAsync.");
        }
    }
}
