using System.Buffers;
using System.Globalization;
using System.Text;

namespace Quorleans.MapReduce;

/// <summary>The form of typed keys and values in an output file.</summary>
internal static class OutputText
{
    /// <summary>Replaces the content of a buffer with the text of a value.</summary>
    public static void Format<T>(T value, ArrayBufferWriter<byte> to)
    {
        to.ResetWrittenCount();
        switch (value)
        {
            case null:
                break;
            case byte[] bytes:
                to.Write(bytes);
                break;
            case string text:
                Encoding.UTF8.GetBytes(text, to);
                break;
            case IUtf8SpanFormattable formattable:
                int written;
                for (int size = 64; !formattable.TryFormat(to.GetSpan(size), out written, default, CultureInfo.InvariantCulture); size *= 2)
                {
                }

                to.Advance(written);
                break;
            case IConvertible or IFormattable:
                Encoding.UTF8.GetBytes(Convert.ToString(value, CultureInfo.InvariantCulture) ?? "", to);
                break;
            default:
                FormatObject(value, to);
                break;
        }
    }

    /// <summary>Calls <c>ToString</c> in the invariant culture. Tuples and records would format their parts in the worker's.</summary>
    public static string InvariantText(object? value)
    {
        CultureInfo culture = CultureInfo.CurrentCulture;
        if (ReferenceEquals(culture, CultureInfo.InvariantCulture)) return value?.ToString() ?? "";
        CultureInfo.CurrentCulture = CultureInfo.InvariantCulture;
        try
        {
            return value?.ToString() ?? "";
        }
        finally
        {
            CultureInfo.CurrentCulture = culture;
        }
    }

    private static void FormatObject(object value, ArrayBufferWriter<byte> to)
    {
        if (OwnText.ShowsContent(value)) Encoding.UTF8.GetBytes(InvariantText(value), to);
        else OutputJson.Write(value, to);
    }
}
