using System.Security.Cryptography;
using System.Text.Json;
using System.Text.Json.Serialization;
using Quorleans.Clerk;
using Quorleans.Providers.Storage;

namespace Quorleans.Providers.Indexes;

/// <summary>Whether an index may have pending states, which a writer without its function has changed.</summary>
[JsonConverter(typeof(JsonStringEnumConverter<PendingStates>))]
internal enum PendingStates
{
    /// <summary>Writers may add pending states.</summary>
    Allowed,

    /// <summary>Some may exist. A writer must allow them again before it adds one.</summary>
    Ending,

    /// <summary>None exists, so queries need not look for them.</summary>
    None,
}

/// <summary>An index in the catalog.</summary>
/// <param name="Id">A random id. An index that is built again gets a new one.</param>
/// <param name="Definition">Its definition.</param>
/// <param name="IsBuilt">Whether each of its states has entries or is pending.</param>
/// <param name="Pending">Whether it may have pending states.</param>
/// <param name="Round">Counts the changes of <paramref name="Pending"/>, so that equal records prove that none has happened.</param>
internal sealed record CatalogIndex(string Id, IndexDefinition Definition, bool IsBuilt, PendingStates Pending, long Round)
{
    /// <summary>The index after a change of <see cref="Pending"/>.</summary>
    public CatalogIndex With(PendingStates pending) => this with { Pending = pending, Round = Round + 1 };
}

/// <summary>The indexes of all providers and services of a store, at one moment. Immutable.</summary>
internal sealed class Catalog
{
    private const int Format = 1;

    public Catalog(long version, IReadOnlyList<CatalogIndex> indexes, bool isRestoring = false)
    {
        (Version, Indexes, IsRestoring) = (version, indexes, isRestoring);
        string duties = string.Concat(indexes.Select(static index => index.Id + (index.Pending == PendingStates.Allowed ? "+" : "-")));
        Token = indexes.Count == 0 ? null : Convert.ToHexString(SHA256.HashData(IndexKeys.Bytes(duties)), 0, 16);
    }

    /// <summary>The catalog of a store that has none.</summary>
    public static Catalog Empty { get; } = new(0, []);

    /// <summary>The version of its key.</summary>
    public long Version { get; }

    public IReadOnlyList<CatalogIndex> Indexes { get; }

    /// <summary>Whether a backup is being restored. No index exists meanwhile.</summary>
    public bool IsRestoring { get; }

    /// <summary>A hash of all that writers must know, which is the value of the guards; null without indexes.</summary>
    public string? Token { get; }

    /// <summary>Reads a catalog.</summary>
    /// <exception cref="QuorleansStorageException">The value has another format.</exception>
    public static Catalog Parse(GetResult found)
    {
        if (!found.Found) return Empty;
        try
        {
            if (JsonSerializer.Deserialize<Stored>(found.Value.Span, OwnJson.Plain) is { Format: Format, Indexes: not null } stored)
                return new Catalog(found.Version, stored.Indexes, stored.IsRestoring);
        }
        catch (JsonException)
        {
            // Reported below.
        }

        throw new QuorleansStorageException(ClerkError.Invalid, OperationOutcome.DidNotHappen,
            $"Cannot read the value of key {IndexKeys.Catalog}: it is damaged, or a newer version of Quorleans wrote it.");
    }

    public byte[] Encode() => JsonSerializer.SerializeToUtf8Bytes(new Stored(Format, IsRestoring, Indexes), OwnJson.Plain);

    public CatalogIndex? Find(IndexDefinition definition) => Indexes.FirstOrDefault(index => index.Definition == definition);

    public CatalogIndex? Find(string id) => Indexes.FirstOrDefault(index => index.Id == id);

    /// <summary>The indexes to which a state belongs.</summary>
    public CatalogIndex[] Covering(StateKey key) => Indexes.Count == 0 ? [] : [.. Indexes.Where(index => index.Definition.Covers(key))];

    /// <summary>The catalog with one index changed.</summary>
    public Catalog With(CatalogIndex changed) => new(Version, [.. Indexes.Select(index => index.Id == changed.Id ? changed : index)]);

    /// <summary>The catalog without one index.</summary>
    public Catalog Without(CatalogIndex removed) => new(Version, [.. Indexes.Where(index => index.Id != removed.Id)]);

    private sealed record Stored(int Format, bool IsRestoring, IReadOnlyList<CatalogIndex> Indexes);
}
