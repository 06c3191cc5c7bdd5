namespace Quorleans.MapReduce;

/// <summary>The handling of bytes that are not valid in a text's encoding.</summary>
public enum InvalidText
{
    /// <summary>The mapper gets UTF-8 input as it is, and U+FFFD in place of invalid bytes of other encodings. The job's counters have the number of such bytes for each file.</summary>
    Keep,

    /// <summary>The job fails with the name of the file. For applications whose result would silently be wrong.</summary>
    Refuse,
}
