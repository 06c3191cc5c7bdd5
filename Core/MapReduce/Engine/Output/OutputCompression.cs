using System.ComponentModel;

namespace Quorleans.MapReduce.Engine;

/// <summary>How output files are compressed.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public enum OutputCompression
{
    /// <summary>Not compressed.</summary>
    None,

    /// <summary>gzip.</summary>
    GZip,

    /// <summary>Zstandard.</summary>
    Zstandard,
}

/// <summary>The names of compressions in <see cref="JobSettings.Compression"/>.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class OutputCompressions
{
    private static readonly Dictionary<string, OutputCompression> All = new(StringComparer.OrdinalIgnoreCase) { ["gzip"] = OutputCompression.GZip, ["zstd"] = OutputCompression.Zstandard };

    /// <summary>All names.</summary>
    public static IReadOnlyCollection<string> Names => All.Keys;

    /// <summary>The compression of a job's output files.</summary>
    /// <exception cref="MapReduceException">There is no such compression.</exception>
    public static OutputCompression Of(JobSettings settings)
    {
        ArgumentNullException.ThrowIfNull(settings);
        if (settings.Compression is not { } name) return OutputCompression.None;
        return All.TryGetValue(name, out OutputCompression found)
            ? found
            : throw new MapReduceException(JobFailure.Output, $"there is no compression {name}; name one of {string.Join(", ", Names)}");
    }
}
