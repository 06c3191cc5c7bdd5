using System.Text.Json;
using Quorleans.Clerk;

namespace Quorleans.Providers.Indexes;

/// <summary>The position of an index's build, from which any silo can continue it.</summary>
/// <param name="After">The key of the last state that is done; empty at the beginning.</param>
/// <param name="States">The number of states that are done.</param>
/// <param name="Problem">The error at which the build has stopped; it is retried.</param>
internal sealed record BuildProgress(string After, long States, string? Problem = null)
{
    public static BuildProgress Start { get; } = new("", 0);

    public static async Task<BuildProgress> ReadAsync(IClerk clerk, string id, CancellationToken cancellationToken) =>
        await clerk.GetStringAsync(IndexKeys.Progress(id), cancellationToken).ConfigureAwait(false) is { } text
            ? JsonSerializer.Deserialize<BuildProgress>(text, OwnJson.Plain)!
            : Start;

    public string Encode() => JsonSerializer.Serialize(this, OwnJson.Plain);
}
