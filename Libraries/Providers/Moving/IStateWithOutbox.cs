using Orleans.Core;

namespace Quorleans.Providers.Moving;

/// <summary>A participant of migrations that stands for one of Orleans' states, and adds the events of its outbox.</summary>
internal interface IStateWithOutbox<T> : IGrainMigrationParticipant
{
    /// <summary>Orleans' own state.</summary>
    StateStorageBridge<T> Bridge { get; }

    bool HasUnsavedEvents { get; }
}
