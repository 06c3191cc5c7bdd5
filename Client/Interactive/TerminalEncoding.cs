using System.Text;

namespace Quorleans.Client.Interactive;

/// <summary>UTF-8 for a terminal's keys, in which each read yields at least one character.</summary>
/// <remarks>
/// A read can have only a part of a character, as at the end of a full buffer during a paste. <see cref="Console.ReadKey()"/> then
/// returns an old character of its buffer again. With this encoding it returns NUL, which the prompts ignore.
/// </remarks>
internal sealed class TerminalEncoding : UTF8Encoding
{
    /// <summary>Sets the encoding of this process's console. Call it before the first key is read.</summary>
    public static void Install()
    {
        bool decodesUtf8 = !OperatingSystem.IsWindows() && Console.InputEncoding.CodePage == UTF8.CodePage;
        if (decodesUtf8 && !Console.IsInputRedirected) Console.InputEncoding = new TerminalEncoding();
    }

    /// <inheritdoc/>
    public override Decoder GetDecoder() => new PaddingDecoder(UTF8.GetDecoder());

    private sealed class PaddingDecoder(Decoder utf8) : Decoder
    {
        public override int GetCharCount(byte[] bytes, int index, int count) => Math.Max(1, utf8.GetCharCount(bytes, index, count));

        public override int GetChars(byte[] bytes, int byteIndex, int byteCount, char[] chars, int charIndex)
        {
            chars[charIndex] = '\0';
            return Math.Max(1, utf8.GetChars(bytes, byteIndex, byteCount, chars, charIndex));
        }
    }
}
