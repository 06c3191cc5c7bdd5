using System.Text.Json;

namespace Quorleans;

/// <summary>The format numbers of files and messages. A program refuses formats of newer programs.</summary>
internal static class FileFormat
{
    /// <summary>The format number of a JSON file; 0 if there is none. Read it first, because a newer format may have changed all other fields.</summary>
    /// <param name="json">The file.</param>
    /// <exception cref="JsonException">The bytes are not JSON.</exception>
    public static int OfJson(ReadOnlyMemory<byte> json)
    {
        using JsonDocument document = JsonDocument.Parse(json);
        return document.RootElement.ValueKind == JsonValueKind.Object
            && document.RootElement.TryGetProperty("formatVersion", out JsonElement version) && version.ValueKind == JsonValueKind.Number && version.TryGetInt32(out int format)
            ? format : 0;
    }

    /// <summary>The reason for the refusal of a newer format.</summary>
    /// <param name="name">The file or message.</param>
    /// <param name="format">Its format.</param>
    /// <param name="newest">The newest format that this program reads.</param>
    public static string Newer(string name, int format, int newest) => $"{name} has format {format}; this program knows up to {newest}.";

    /// <summary>The reason for the refusal of data of a newer cluster version.</summary>
    /// <param name="name">The data.</param>
    /// <param name="version">Its cluster version.</param>
    /// <param name="highest">The highest cluster version that this program supports.</param>
    public static string NewerCluster(string name, int version, int highest) => $"{name} is of cluster version {version}; this program knows up to {highest}. Upgrade it.";
}
