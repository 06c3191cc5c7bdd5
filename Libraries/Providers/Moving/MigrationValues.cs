using System.Buffers;
using System.Diagnostics.CodeAnalysis;
using Orleans.Serialization;

namespace Quorleans.Providers.Moving;

/// <summary>The values that one state hands over in a migration. The state itself remains an object.</summary>
internal sealed class MigrationValues<T>(Serializer binary) : IDehydrationContext, IRehydrationContext
{
    public GrainState<T>? State { get; set; }

    /// <summary>The other values, such as unsaved events, in Orleans' binary format.</summary>
    public Dictionary<string, byte[]> Others { get; init; } = [];

    /// <inheritdoc cref="IDehydrationContext.Keys"/>
    public IEnumerable<string> Keys => Others.Keys;

    /// <inheritdoc/>
    public bool TryAddValue<TValue>(string key, TValue? value)
    {
        if (typeof(TValue) != typeof(GrainState<T>)) return Others.TryAdd(key, binary.SerializeToArray(value));
        State = value as GrainState<T>;
        return true;
    }

    /// <inheritdoc/>
    public bool TryGetValue<TValue>(string key, [NotNullWhen(true)] out TValue? value)
    {
        value = default;
        if (typeof(TValue) == typeof(GrainState<T>)) value = (TValue?)(object?)State;
        else if (Others.TryGetValue(key, out byte[]? bytes)) value = binary.Deserialize<TValue>(bytes);
        else return false;
        return value is not null;
    }

    /// <inheritdoc/>
    public void AddBytes(string key, ReadOnlySpan<byte> value) => Others.Add(key, value.ToArray());

    /// <inheritdoc/>
    public void AddBytes<TValue>(string key, Action<TValue, IBufferWriter<byte>> valueWriter, TValue value)
    {
        ArrayBufferWriter<byte> bytes = new();
        valueWriter(value, bytes);
        AddBytes(key, bytes.WrittenSpan);
    }

    /// <inheritdoc/>
    public bool TryGetBytes(string key, out ReadOnlySequence<byte> value)
    {
        value = new(Others.GetValueOrDefault(key) ?? []);
        return Others.ContainsKey(key);
    }
}
