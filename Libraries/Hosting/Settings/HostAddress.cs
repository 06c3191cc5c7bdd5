using System.ComponentModel;
using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Net;

namespace Quorleans.Hosting;

/// <summary>Reads the address of a machine: an IP address or a DNS name.</summary>
/// <remarks>
/// <see cref="IPAddress.TryParse(string?, out IPAddress?)"/> also takes forms of the 1980s, which mean another address than they seem to:
/// <code>
/// 192.168.1     192.168.0.1
/// 10            0.0.0.10
/// 127.0.0.010   127.0.0.8
/// </code>
/// </remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class HostAddress
{
    private const int MaximumNameLength = 253, MaximumLabelLength = 63;

    /// <summary>Reads an IP address or a DNS name.</summary>
    /// <param name="text">The text; an IPv6 address may have brackets.</param>
    /// <param name="address">The address; null for a name.</param>
    /// <param name="problem">The error, as the end of a sentence; null if the text is valid.</param>
    public static bool TryParse(string text, out IPAddress? address, [NotNullWhen(false)] out string? problem)
    {
        ArgumentNullException.ThrowIfNull(text);
        (address, problem) = (null, null);
        if (text.Contains(':', StringComparison.Ordinal))
        {
            string bare = text is ['[', .., ']'] ? text[1..^1] : text;
            if (!bare.Contains(']', StringComparison.Ordinal) && IPAddress.TryParse(bare, out address)) return true;
            problem = "it is not an IPv6 address, such as 2001:db8::10; the port is a separate setting";
            return false;
        }

        string last = text[(text.LastIndexOf('.') + 1)..];
        if (last.Length > 0 && last.All(char.IsAsciiDigit))
        {
            string[] parts = text.Split('.');
            if (parts.Length == 4 && Array.TrueForAll(parts, IsByte))
            {
                address = IPAddress.Parse(text);
                return true;
            }

            problem = "an IPv4 address has four numbers from 0 to 255 without leading zeros, such as 192.168.1.10";
            return false;
        }

        if (IsName(text)) return true;
        problem = "it is neither an IP address, such as 192.168.1.10, nor a DNS name, such as kv1.example.com";
        return false;
    }

    private static bool IsByte(string part) =>
        byte.TryParse(part, NumberStyles.None, CultureInfo.InvariantCulture, out byte value) && part == value.ToString(CultureInfo.InvariantCulture);

    private static bool IsName(string text) => text.Length is > 0 and <= MaximumNameLength && Array.TrueForAll(text.Split('.'), static label =>
        label.Length is > 0 and <= MaximumLabelLength && label[0] != '-' && label[^1] != '-' && label.All(static c => char.IsAsciiLetterOrDigit(c) || c is '-' or '_'));
}
