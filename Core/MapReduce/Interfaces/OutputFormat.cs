namespace Quorleans.MapReduce;

/// <summary>The form of a record in an output file.</summary>
public enum OutputFormat
{
    /// <summary>Key, space, value, line feed. The default.</summary>
    KeyValueLines,

    /// <summary>Key and value with nothing between, line feed.</summary>
    Lines,

    /// <summary>Key and value without separators, for records with framing of their own.</summary>
    Raw,
}
