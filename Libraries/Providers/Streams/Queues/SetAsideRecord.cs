using System.Text.Json;
using System.Text.Json.Serialization;

namespace Quorleans.Providers.Streams.Queues;

/// <summary>Describes a record that a subscriber kept failing on.</summary>
/// <param name="Sequence">The record's sequence number.</param>
/// <param name="Subscription">The subscription.</param>
/// <param name="Stream">The stream, as text.</param>
/// <param name="Subscriber">The grain or client, as text.</param>
/// <param name="Events">The number of the record's events.</param>
/// <param name="SentAt">The time at which the record was sent.</param>
/// <param name="FailedAt">The time at which it was set aside.</param>
/// <param name="Error">The type and message of the last exception.</param>
internal sealed record SetAsideRecord(
    long Sequence, Guid Subscription, string Stream, string Subscriber, int Events, DateTimeOffset SentAt, DateTimeOffset FailedAt,
    string Error)
{
    /// <summary>The events as text; null if the silo has not recorded them.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Content { get; init; }

    /// <summary>The stack trace of the last exception; null if the silo has not recorded one.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? StackTrace { get; init; }

    /// <summary>Reads a stored description.</summary>
    public static SetAsideRecord Decode(ReadOnlySpan<byte> value) =>
        JsonSerializer.Deserialize<SetAsideRecord>(value, OwnJson.Web)!;

    /// <summary>The description as it is stored.</summary>
    public byte[] Encode() => JsonSerializer.SerializeToUtf8Bytes(
        this with { Stream = Shorten(Stream), Subscriber = Shorten(Subscriber), Error = Shorten(Error) }, OwnJson.Web);

    private static string Shorten(string text) => text.Length > 1000 ? text[..1000] : text;
}
