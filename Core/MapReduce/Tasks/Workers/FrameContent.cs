using System.Buffers;

namespace Quorleans.MapReduce.Tasks.Workers;

/// <summary>
/// Encodes the content of a frame as the values of typed jobs are encoded. A silo and its workers are one build, so the bytes need no names
/// or versions. With JSON, each new worker would spend half of its start on compiling the serializer.
/// </summary>
internal static class FrameContent
{
    public static byte[] Encode<T>(T value)
    {
        ArrayBufferWriter<byte> bytes = new();
        Cache<T>.Codec.Write(value, bytes);
        return bytes.WrittenSpan.ToArray();
    }

    /// <exception cref="InvalidDataException">The bytes are not such a value.</exception>
    public static T Decode<T>(ReadOnlySpan<byte> bytes)
    {
        try
        {
            return Cache<T>.Codec.Read(bytes) ?? throw new InvalidDataException($"a frame without a {typeof(T).Name}");
        }
        catch (Exception e) when (e is not (InvalidDataException or OutOfMemoryException))
        {
            // User code can write to the worker's pipe, and must not end the silo that way.
            throw new InvalidDataException($"a damaged {typeof(T).Name}", e);
        }
    }

    private static class Cache<T>
    {
        public static readonly ICodec<T> Codec = Codecs.For<T>();
    }
}
