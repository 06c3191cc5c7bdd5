using System.Text;

namespace Quorleans.MapReduce.Applications;

/// <summary>
/// Composes letters and combining accents into single characters (NFC), as most programs write them. macOS and some exports separate them.
/// </summary>
internal static class ComposedText
{
    // The first bytes of the accents in UTF-8. No other character has them anywhere.
    private const byte FirstAccents = 0xCC, MoreAccents = 0xCD;

    /// <summary>The composed text. It is a copy only if the text has combining accents.</summary>
    public static ReadOnlySpan<byte> Of(ReadOnlySpan<byte> text) =>
        text.IndexOfAny(FirstAccents, MoreAccents) < 0 ? text : Encoding.UTF8.GetBytes(Encoding.UTF8.GetString(text).Normalize(NormalizationForm.FormC));
}
