using System.ComponentModel;

namespace Quorleans.Archive;

/// <summary>
/// The place of an archive: a folder, or a prefix in a cloud's object storage. Objects never change. Their names are relative to the
/// place, such as <c>log/000000000042</c>. Thread-safe.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public interface IArchiveStorage : IDisposable
{
    /// <summary>Stores an object durably and atomically, unless its name exists. Of several concurrent calls, one succeeds.</summary>
    /// <returns>False if the name exists.</returns>
    Task<bool> CreateAsync(string name, byte[] content, CancellationToken cancellationToken);

    /// <summary>Reads a part of an object.</summary>
    /// <returns>The bytes, fewer at the object's end; null if the object does not exist.</returns>
    Task<byte[]?> ReadAsync(string name, long offset, int length, CancellationToken cancellationToken);

    /// <summary>Lists the names in a folder, such as <c>log/</c>, in any order. They include the folder.</summary>
    Task<IReadOnlyList<string>> ListAsync(string folder, CancellationToken cancellationToken);

    /// <summary>Lists as <see cref="ListAsync"/> does, with the bytes of each object; null where they are unknown.</summary>
    async Task<IReadOnlyDictionary<string, long?>> ListSizesAsync(string folder, CancellationToken cancellationToken) =>
        (await ListAsync(folder, cancellationToken)).Distinct().ToDictionary(static name => name, static _ => (long?)null);

    /// <summary>Deletes at most 1,000 objects. A missing one is no error.</summary>
    Task DeleteAsync(IReadOnlyList<string> names, CancellationToken cancellationToken);
}
