using System.Globalization;
using System.Net;
using System.Runtime.CompilerServices;
using System.Text;

namespace Quorleans.Hosting.Browsing;

/// <summary>
/// Markup from an interpolated string. Only its literal parts are markup: every text in a hole is encoded, for an element or a quoted
/// attribute. A plain string does not convert to this type, so stored text cannot become markup by mistake.
/// </summary>
[InterpolatedStringHandler]
internal sealed class Html(int literalLength, int formattedCount)
{
    private readonly StringBuilder _text = new(literalLength + (16 * formattedCount));

    /// <summary>Gives an interpolated string this type, where the compiler would choose a string.</summary>
    public static Html Of(Html html) => html;

    /// <summary>Only for the compiler, and for the page's own files.</summary>
    public void AppendLiteral(string markup) => _text.Append(markup);

    public void AppendFormatted(string? text) => _text.Append(WebUtility.HtmlEncode(text));

    public void AppendFormatted(long number) => _text.Append(number.ToString(CultureInfo.InvariantCulture));

    public void AppendFormatted(Address address) => AppendFormatted(address.ToString());

    public void AppendFormatted(Html? html) => _text.Append(html?._text);

    public void AppendFormatted(IEnumerable<Html?> parts)
    {
        foreach (Html? part in parts) AppendFormatted(part);
    }

    /// <inheritdoc/>
    public override string ToString() => _text.ToString();
}
