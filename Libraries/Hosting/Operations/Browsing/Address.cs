using System.Buffers.Text;
using System.Globalization;
using System.Text;

namespace Quorleans.Hosting.Browsing;

/// <summary>The URL of a view. It is only a query, so it works below any path, and no stored name can change the path.</summary>
internal sealed class Address
{
    private const char Packed = '~';
    private const int MostPlainBytes = 400;
    private readonly (string Name, string Value)[] _parts;

    public Address(string view) => _parts = [("view", view)];

    private Address((string, string)[] parts) => _parts = parts;

    /// <summary>The fields with which a form keeps this address.</summary>
    public Html Fields =>
        $"{_parts.Select(static part => Html.Of($"<input type=\"hidden\" name=\"{part.Name}\" value=\"{part.Value}\">"))}";

    /// <summary>Reads a value of <see cref="With(string, ReadOnlySpan{byte})"/>.</summary>
    public static byte[] Unpack(string value) => value is [Packed, ..] && Base64Url.IsValid(value.AsSpan(1))
        ? Base64Url.DecodeFromChars(value.AsSpan(1))
        : Encoding.UTF8.GetBytes(value);

    /// <summary>Sets a parameter, or removes it for null.</summary>
    public Address With(string name, string? value)
    {
        (string, string)[] others = [.. _parts.Where(part => part.Name != name)];
        return new(value is null ? others : [.. others, (name, value)]);
    }

    /// <summary>Sets a number, or removes it for null.</summary>
    public Address With(string name, long? number) => With(name, number?.ToString(CultureInfo.InvariantCulture));

    /// <summary>Sets a stored name. It is in Base64 after a tilde if it is long, or has anything to escape.</summary>
    public Address With(string name, ReadOnlySpan<byte> bytes) => With(name,
        bytes.Length <= MostPlainBytes && !bytes.StartsWith((byte)Packed) && TextEscaper.Escape(bytes) == Encoding.UTF8.GetString(bytes)
            ? Encoding.UTF8.GetString(bytes)
            : Packed + Base64Url.EncodeToString(bytes));

    /// <summary>Sets a stored name.</summary>
    public Address WithName(string name, string? text) => text is null ? With(name, text) : With(name, Encoding.UTF8.GetBytes(text));

    /// <inheritdoc/>
    public override string ToString() =>
        "?" + string.Join('&', _parts.Select(static part => $"{part.Name}={Uri.EscapeDataString(part.Value)}"));
}
