using Quorleans.Hosting;
using Quorleans.Providers.States;

namespace Quorleans.Client.States;

/// <summary>A state or a reminder on its way into or out of the store.</summary>
/// <param name="Scope">Its service and key prefix in the store.</param>
/// <param name="Grain">Its grain.</param>
/// <param name="Name">Its name within the grain.</param>
internal abstract record GrainItem(StateScope Scope, GrainId Grain, string Name)
{
    /// <summary>
    /// The time at which the source had this item, in UTC ticks; 0 if unknown. An import replaces the copy of an earlier import only with a
    /// larger one. A source's own versions would not do: they begin again after a deletion, and mean nothing to another source.
    /// </summary>
    public long SourceVersion { get; init; }

    /// <summary>Names the item in a message.</summary>
    public string Describe(GrainNames names) =>
        $"{(this is StateItem ? "state" : "reminder")} {GrainText.Quote(Name)} of {names.In(Scope).Of(Grain)}";
}

/// <summary>A state.</summary>
/// <param name="Scope">Its service and key prefix in the store.</param>
/// <param name="Grain">Its grain.</param>
/// <param name="Name">The state's name.</param>
/// <param name="Content">The serialized state; null if it is cleared.</param>
internal sealed record StateItem(StateScope Scope, GrainId Grain, string Name, byte[]? Content) : GrainItem(Scope, Grain, Name);

/// <summary>A reminder.</summary>
/// <param name="Scope">Its service and key prefix in the store.</param>
/// <param name="Entry">The reminder. Its ETag is not imported.</param>
internal sealed record ReminderItem(StateScope Scope, ReminderEntry Entry) : GrainItem(Scope, Entry.GrainId, Entry.ReminderName);
