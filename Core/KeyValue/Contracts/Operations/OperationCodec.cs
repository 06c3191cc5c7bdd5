using System.Buffers.Binary;

namespace Quorleans.KeyValue;

/// <summary>Writes an operation's arguments, alone in a batch and as a transaction's step (layout: <see cref="KeyValueCodec"/>). <see cref="PayloadReader.Arguments"/> reads them.</summary>
internal static class OperationCodec
{
    /// <summary>Writes the arguments.</summary>
    public static void Write(PayloadWriter writer, OperationInfo info, long number, ReadOnlySpan<byte> value)
    {
        if (info.Format >= KeyValueCodec.UniformVersion)
        {
            if (info.Value is null) value = default;
            int numberBytes = info.Number is null ? 0 : sizeof(long);
            writer.Varint((long)(numberBytes + value.Length));
            if (numberBytes > 0) BinaryPrimitives.WriteInt64LittleEndian(writer.Reserve(sizeof(long)), number);
            writer.Raw(value);
            return;
        }

        if (info.Number is not null) writer.Varint(number);
        if (info.Value is not null) writer.Bytes(value);
    }
}
