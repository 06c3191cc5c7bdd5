namespace Quorleans.MapReduce;

/// <summary>The conversion of a file's bytes before they are cut into records.</summary>
public enum InputContent
{
    /// <summary>None: the format gets the file's bytes unchanged.</summary>
    Raw,

    /// <summary>Compressed files are decompressed. For records of binary data.</summary>
    Decompressed,

    /// <summary>Compressed files are decompressed, and text in other encodings becomes UTF-8 without a byte-order mark.</summary>
    Text,
}
