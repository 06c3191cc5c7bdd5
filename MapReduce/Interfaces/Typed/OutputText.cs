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
            default:
                Encoding.UTF8.GetBytes(Convert.ToString(value, CultureInfo.InvariantCulture) ?? "", to);
                break;
        }
    }
}
