using System.Numerics;

namespace Quorleans.MapReduce.Engine;

/// <summary>The options for reading input files.</summary>
/// <param name="Format">The format of their records.</param>
/// <param name="Content">The conversion of their bytes before they are cut into records.</param>
/// <param name="Encoding">The encoding of text without a byte-order mark that is not valid UTF-8.</param>
internal sealed record InputReading(IRecordFormat Format, InputContent Content, string? Encoding = null)
{
    private const long HeadBytes = FileSignature.HeadBytes;

    /// <summary>Whether text without a mark is expected to be UTF-8.</summary>
    public bool IsUtf8 { get; } = Encoding is null || Encoding.Equals("utf-8", StringComparison.OrdinalIgnoreCase) || Encoding.Equals("utf8", StringComparison.OrdinalIgnoreCase);

    /// <summary>The memory of a task, which also limits the window of a Zstandard file.</summary>
    public long MemoryBytes { get; init; } = 128L << 20;

    /// <summary>The logarithm of the largest Zstandard window: twice the memory, from zstd's default up to the format's limit.</summary>
    public int WindowLog => Math.Clamp(BitOperations.Log2((ulong)MemoryBytes) + 1, 27, Environment.Is64BitProcess ? 31 : 30);

    /// <summary>Reads files as their format requires.</summary>
    public static InputReading Of(IRecordFormat format) => new(format, format.Content);

    /// <summary>Reads the inputs of a job.</summary>
    /// <param name="definition">The job.</param>
    /// <param name="isFirst">Whether it reads the user's files; otherwise the outputs of another job, which are taken as they are.</param>
    public static InputReading Of(JobDefinition definition, bool isFirst) =>
        new(definition.Input, isFirst ? definition.Input.Content : InputContent.Raw, definition.Encoding);

    /// <summary>Whether a file's records can be cut from its raw bytes, from any position.</summary>
    /// <exception cref="MapReduceException">It cannot be read, or its format is not supported.</exception>
    public bool IsPlain(string path)
    {
        if (Content == InputContent.Raw) return true;
        try
        {
            using Microsoft.Win32.SafeHandles.SafeFileHandle file = File.OpenHandle(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete);
            byte[] head = new byte[HeadBytes];
            int read = RandomAccess.Read(file, head, 0);
            using DecodedInput? decoded = DecodedInput.Open(path, this, head.AsSpan(0, read), out _);
            return decoded is null;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new MapReduceException(JobFailure.Input, $"the input {path} cannot be read: {e.Message}", e);
        }
    }
}
