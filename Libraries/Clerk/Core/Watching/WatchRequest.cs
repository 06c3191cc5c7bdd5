using Quorleans.KeyValue;

namespace Quorleans.Clerk;

/// <summary>The position at which a watch begins.</summary>
public enum WatchStart
{
    /// <summary>Returns only later changes.</summary>
    Now,

    /// <summary>Returns the current keys, each as a <see cref="WatchEventKind.State"/>, and then all later changes.</summary>
    State,
}

/// <summary>The keys to watch, and the position at which to begin.</summary>
public sealed record WatchRequest
{
    /// <summary>The only key to watch. If empty, the other properties select the keys.</summary>
    public ReadOnlyMemory<byte> Key { get; init => field = value.ToArray(); }

    /// <summary>Only keys with this prefix; empty for all.</summary>
    public ReadOnlyMemory<byte> Prefix { get; init => field = value.ToArray(); }

    /// <summary>The first key, inclusive; empty for no lower bound.</summary>
    public ReadOnlyMemory<byte> From { get; init => field = value.ToArray(); }

    /// <summary>The end, exclusive; empty for no upper bound.</summary>
    public ReadOnlyMemory<byte> To { get; init => field = value.ToArray(); }

    /// <summary>The position at which to begin. Ignored with a <see cref="Continuation"/>. Default: <see cref="WatchStart.Now"/>.</summary>
    public WatchStart Start { get; init; }

    /// <summary>
    /// The token of an earlier watch of the same keys (<see cref="IWatch.Continuation"/>), after which this one continues. Null: begin at
    /// <see cref="Start"/>.
    /// </summary>
    public string? Continuation { get; init; }

    /// <summary>
    /// Whether a watch that has fallen behind begins again by itself, with a <see cref="WatchEventKind.Restart"/> and the current keys. Default:
    /// false; the watch then ends with <see cref="ClerkError.WatchFellBehind"/>. A watch also falls behind when its cluster is rebuilt
    /// from a backup or recovered.
    /// </summary>
    public bool RestartsWhenBehind { get; init; }

    internal KeyRange Range => Key.IsEmpty ? KeyRange.OfPrefix(Prefix.Span).Intersect(new KeyRange(From, To)) : KeyRange.OfKey(Key.Span);

    internal bool AsksForSystemKeys => Key.Span is [(byte)'$', ..] || Prefix.Span is [(byte)'$', ..] || From.Span is [(byte)'$', ..];
}
