using System.Text;
using Quorleans.KeyValue;

namespace Quorleans.Simulation;

/// <summary>Patches of one text. Tests/KeyValue.Tests checks their bytes; the simulator checks when they take effect.</summary>
internal sealed class TextPatches : IStoredKeys
{
    private byte[]? _value;

    internal static byte[] Encode(string old, string next) =>
        PatchEncoder.TryEncode(Encoding.ASCII.GetBytes(old), Encoding.ASCII.GetBytes(next), int.MaxValue)!;

    /// <returns>Null if the patch does not fit.</returns>
    internal static string? Apply(string? old, ReadOnlySpan<byte> patch) =>
        new ValuePatch(patch).TryApply(new TextPatches { _value = old is null ? null : Encoding.ASCII.GetBytes(old) }, []) is { } next
            ? SerialState.Text(next)
            : null;

    long IStoredKeys.Read(ReadOnlySpan<byte> key, out ReadOnlySpan<byte> value)
    {
        value = _value;
        return _value is null ? 0 : 1;
    }

    long IStoredKeys.Set(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value) => throw new NotSupportedException();

    bool IStoredKeys.TryAppend(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, int maxBytes, out long version) =>
        throw new NotSupportedException();

    bool IStoredKeys.Remove(ReadOnlySpan<byte> key) => throw new NotSupportedException();
}
