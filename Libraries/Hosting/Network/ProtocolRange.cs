using System.Globalization;

namespace Quorleans.Hosting;

/// <summary>
/// The protocol versions that a program supports, written as <c>1</c> or <c>1-2</c>. Two programs can communicate if their ranges overlap. A cluster
/// can therefore be upgraded one node at a time, as long as each program supports its predecessor's version.
/// </summary>
/// <param name="Oldest">The oldest version.</param>
/// <param name="Newest">The newest one.</param>
internal readonly record struct ProtocolRange(int Oldest, int Newest)
{
    /// <summary>The versions that this program supports.</summary>
    public static ProtocolRange Own { get; } = new(1, 1);

    /// <summary>Reads a range from any text.</summary>
    /// <returns>Null if the text is not a range.</returns>
    public static ProtocolRange? TryParse(string text)
    {
        int dash = text.IndexOf('-', StringComparison.Ordinal);
        if (!TryParse(dash < 0 ? text : text[..dash], out int oldest) || !TryParse(dash < 0 ? text : text[(dash + 1)..], out int newest)) return null;
        return oldest <= newest ? new ProtocolRange(oldest, newest) : null;
    }

    /// <summary>The newest version that both sides support; null if there is none.</summary>
    public int? Agree(ProtocolRange other) => Math.Min(Newest, other.Newest) is var version && version >= Math.Max(Oldest, other.Oldest) ? version : null;

    /// <inheritdoc/>
    public override string ToString() => Oldest == Newest
        ? Oldest.ToString(CultureInfo.InvariantCulture)
        : string.Create(CultureInfo.InvariantCulture, $"{Oldest}-{Newest}");

    private static bool TryParse(string text, out int number) => int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out number) && number > 0;
}
