using System.Runtime.ExceptionServices;
using Quorleans.Providers.Indexes;
using Quorleans.Providers.Storage.Json.Changes;

namespace Quorleans.Providers.Storage;

/// <summary>The content of one write, taken from the state in one turn of its grain.</summary>
internal sealed class PreparedWrite
{
    /// <summary>The serialized state.</summary>
    public ReadOnlyMemory<byte> Content { get; init; }

    /// <summary>Its members that only newer builds know; null for none.</summary>
    public RecordTree? Record { get; init; }

    /// <summary>Its values in indexes.</summary>
    public Dictionary<IndexDefinition, string[]>? Values { get; init; }

    /// <summary>The reason why the state cannot be stored; null if it can.</summary>
    public ExceptionDispatchInfo? Error { get; init; }
}
