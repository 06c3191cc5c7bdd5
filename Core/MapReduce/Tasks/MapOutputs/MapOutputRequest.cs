using System.ComponentModel;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace Quorleans.MapReduce.Tasks;

/// <summary>A reduce task's request to a tracker: one partition of many map outputs, in one answer. Separate requests would cost more than the transfer of small blocks.</summary>
/// <param name="Partition">The partition.</param>
/// <param name="Indexes">The indexes of the map outputs, as paths on the tracker's machine.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record MapOutputRequest(int Partition, IReadOnlyList<string> Indexes)
{
    /// <summary>The maximum number of outputs in a request.</summary>
    public const int MostIndexes = 512;

    /// <summary>The maximum length of a request.</summary>
    public const int MostBytes = 2 << 20;

    /// <summary>The path of the POST request. <c>Range: bytes=N-</c> resumes an interrupted answer.</summary>
    public const string Path = "/map-outputs";

    /// <summary>Encodes the request.</summary>
    public byte[] ToJson() => JsonSerializer.SerializeToUtf8Bytes(this, MapOutputJson.Default.MapOutputRequest);

    /// <summary>Decodes a request.</summary>
    /// <exception cref="JsonException">The bytes are not a request.</exception>
    public static MapOutputRequest FromJson(ReadOnlySpan<byte> json) =>
        JsonSerializer.Deserialize(json, MapOutputJson.Default.MapOutputRequest) is { Indexes: not null } request ? request : throw new JsonException("a part is missing");
}

[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase)]
[JsonSerializable(typeof(MapOutputRequest))]
[JsonSerializable(typeof(int[]))]
internal sealed partial class MapOutputJson : JsonSerializerContext;
