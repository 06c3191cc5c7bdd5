using System.Runtime.CompilerServices;
using Quorleans.Providers.Outbox;

namespace Quorleans.Providers.Storage;

/// <summary>The operations of a grain storage provider.</summary>
internal enum StateOperation
{
    Read,
    Write,
    Clear,
}

/// <summary>Carries events and marks through <c>IGrainStorage</c>, which has no parameter for them. Ordinary states have none.</summary>
/// <remarks>The provider finds it by the <c>IGrainState</c>, so it passes through Orleans and through decorators.</remarks>
internal sealed class StateLink
{
    private static readonly ConditionalWeakTable<object, StateLink> All = [];

    /// <param name="holder">The <c>IGrainState</c>.</param>
    public StateLink(object holder) => All.AddOrUpdate(holder, this);

    /// <summary>Executes the holder's operations in place of the provider; null for none.</summary>
    public Func<StateOperation, CancellationToken, Task>? Redirect { get; init; }

    /// <summary>The holder whose failed writes this one continues; null for itself.</summary>
    public object? Owner { get; set; }

    /// <summary>The provider's last read or clear. The content is null if the state was not made from a record.</summary>
    public (QuorleansGrainStorage Storage, StateKey Key, ReadOnlyMemory<byte>? Content)? Loaded { get; set; }

    /// <summary>The content of the running write; null if the provider is to serialize the holder's state.</summary>
    public PreparedWrite? Write { get; private set; }

    /// <summary>The events and the mark of the running write or clear; null for none.</summary>
    public Mail? Mail { get; private set; }

    /// <summary>Whether the store has accepted it. A provider that mirrors its writes can still fail.</summary>
    public bool IsStored { get; private set; }

    public static StateLink? Find(object holder) => All.TryGetValue(holder, out StateLink? link) ? link : null;

    /// <summary>Sets the data of the next write or clear.</summary>
    public void Begin(PreparedWrite? write, Mail? mail) => (Write, Mail, IsStored) = (write, mail, false);

    /// <summary>Records the commit. A decorator that repeats the write does not repeat its events.</summary>
    public void Stored() => (Write, Mail, IsStored) = (null, null, true);
}
