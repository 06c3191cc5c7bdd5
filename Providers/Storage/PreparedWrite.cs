using System.Runtime.ExceptionServices;
using Quorleans.Providers.Indexes;
using Quorleans.Providers.Outbox;
using Quorleans.Providers.Storage.Json.Changes;

namespace Quorleans.Providers.Storage;

/// <summary>Everything that one write or clear stores, taken from the state in one turn of its grain.</summary>
internal sealed class PreparedWrite
{
    private static readonly AsyncLocal<PreparedWrite?> Ambient = new();
    private bool _isTaken;

    /// <summary>Passes a write through Orleans, which calls the provider in a later turn. The first provider takes it.</summary>
    public static PreparedWrite? Current
    {
        set => Ambient.Value = value;
    }

    /// <summary>The serialized state.</summary>
    public ReadOnlyMemory<byte> Content { get; init; }

    /// <summary>Its members that only newer builds know; null for none.</summary>
    public RecordTree? Record { get; init; }

    /// <summary>Its values in indexes.</summary>
    public Dictionary<IndexDefinition, string[]>? Values { get; init; }

    /// <summary>The reason why the state cannot be stored; null if it can.</summary>
    public ExceptionDispatchInfo? Error { get; init; }

    /// <summary>The events and the mark to commit with it; null for none.</summary>
    public Mail? Mail { get; set; }

    /// <summary>Whether the store has accepted it.</summary>
    public bool IsStored { get; set; }

    /// <summary>The write that the caller has prepared; null if there is none.</summary>
    public static PreparedWrite? Take()
    {
        if (Ambient.Value is not { _isTaken: false } write) return null;
        write._isTaken = true;
        return write;
    }
}
