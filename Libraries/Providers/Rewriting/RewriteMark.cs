using System.Text.Json;
using Quorleans.KeyValue;
using Quorleans.Providers.Keys;
using Quorleans.Providers.Shapes;
using Quorleans.Providers.States;
using Quorleans.Providers.Storage;

namespace Quorleans.Providers.Rewriting;

/// <summary>The stored position and result of the rewriting of one grain type. See docs/internals/on-disk-shapes.md.</summary>
/// <param name="Build">Identifies the code that has read the states. Another build begins again.</param>
internal sealed record RewriteMark(string Build)
{
    /// <summary>The key of the last state that is done; empty at the beginning; null when all are done.</summary>
    public string? After { get; init; }

    public long States { get; init; }

    public long Rewritten { get; init; }

    /// <summary>The <see cref="StateReading.Epoch"/> of each set of conversions that was applied.</summary>
    public string[] Epochs { get; init; } = [];

    /// <summary>The tags of the application's providers, whose later writes need no conversion.</summary>
    public uint[] Providers { get; init; } = [];

    /// <summary>The other writers of the examined records, such as imports. A later import has another number.</summary>
    public HashSet<uint> Writers { get; init; } = [];

    public static byte[] KeyOf(StateScope scope, GrainType type) =>
        [.. ShapeCatalog.RangeOf(scope).From.Span, .. "rewrite/"u8, .. KeyText.Escape(type.ToString()!)];

    /// <summary>Returns null for a mark that is missing or not understood.</summary>
    public static async Task<RewriteMark?> ReadAsync(
        RangeReader read, StateScope scope, GrainType type, CancellationToken cancellationToken)
    {
        byte[] key = KeyOf(scope, type), end = [.. key, 0];
        try
        {
            return await read(new KeyRange(key, end), 1, cancellationToken)
                .Select(static item => JsonSerializer.Deserialize<RewriteMark>(item.Value.Span, OwnJson.Plain))
                .FirstOrDefaultAsync(cancellationToken).ConfigureAwait(false);
        }
        catch (JsonException)
        {
            return null;
        }
    }

    /// <summary>Whether a record needs none of a state's conversions.</summary>
    public bool Covers(StateReading reading, WriteId write) =>
        After is null && Epochs.Contains(reading.Epoch) && (Providers.Contains(write.Writer) || Writers.Contains(write.Writer));
}
