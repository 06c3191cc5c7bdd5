using System.ComponentModel;
using System.Globalization;

namespace Quorleans.MapReduce.Engine;

/// <summary>
/// The names of output files. Up to ten are <c>mr-out-0</c> to <c>mr-out-9</c>, as in the lab. With more files, the numbers have leading zeros, so that a shell
/// lists the names in the order of the output.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class OutputNames
{
    /// <summary>Every name begins with it.</summary>
    public const string Prefix = "mr-out-";

    /// <summary>An output file's name.</summary>
    /// <param name="reduce">The number of its reduce task.</param>
    /// <param name="reduces">Their number.</param>
    /// <param name="isPlain">Whether numbers have no leading zeros, as in the lab for any number of files.</param>
    /// <param name="compression">How the file is compressed.</param>
    public static string Of(int reduce, int reduces, bool isPlain = false, OutputCompression compression = OutputCompression.None)
    {
        int digits = isPlain ? 1 : Math.Max(1, (reduces - 1).ToString(CultureInfo.InvariantCulture).Length);
        return $"{Prefix}{reduce.ToString($"D{digits}", CultureInfo.InvariantCulture)}{EndingOf(compression)}";
    }

    private static string EndingOf(OutputCompression compression) => compression switch
    {
        OutputCompression.GZip => ".gz",
        OutputCompression.Zstandard => ".zst",
        _ => "",
    };
}
