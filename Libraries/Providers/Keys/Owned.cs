using Quorleans.KeyValue;

namespace Quorleans.Providers;

/// <summary>Operations for states and events, whose bytes are large and never change. <see cref="Clerk.Do"/> would copy them.</summary>
internal static class Owned
{
    /// <summary>Sets a key, and takes over the memory of both arguments.</summary>
    public static TransactionStep Put(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value) => new(OperationKind.Put, key, value);
}
