namespace Quorleans.HubApplication;

/// <summary>A request to send the notes <see cref="First"/> and following to some connections of a hub.</summary>
/// <param name="Kind">A method of <c>IHubClients</c>, such as <c>GroupExcept</c>.</param>
/// <param name="Tag">The tag of the notes.</param>
public sealed record Sending(string Kind, string Tag)
{
    public IReadOnlyList<string> Names { get; init; } = [];

    public IReadOnlyList<string> Excluded { get; init; } = [];

    public int First { get; init; }

    public int Count { get; init; } = 1;

    /// <summary>If it is set, each note has one name: the note's number modulo this.</summary>
    public int Spread { get; init; }

    /// <summary>The length of each note's padding.</summary>
    public int Size { get; init; }

    /// <summary>The number of concurrent senders. One sends the notes in order.</summary>
    public int Callers { get; init; } = 1;

    /// <summary>Whether a grain in the asked silo sends.</summary>
    public bool ByGrain { get; init; }
}

/// <summary>A message. It has no attribute of Orleans, like those of an application that comes from the Redis backplane.</summary>
public sealed class Note
{
    public string Tag { get; set; } = "";

    public int Number { get; set; }

    /// <summary>The machine's monotonic time just before the send.</summary>
    public long SentAt { get; set; }

    public string Padding { get; set; } = "";
}
