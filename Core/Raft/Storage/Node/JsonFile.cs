namespace Quorleans.Raft.Storage;

/// <summary>Reads the small JSON files of a data directory. <see cref="DiskExtensions.Replace"/> writes them.</summary>
internal static class JsonFile
{
    /// <summary>Reads a whole file.</summary>
    /// <param name="disk">The data directory.</param>
    /// <param name="name">The file's name.</param>
    /// <param name="maximumBytes">Its maximum size.</param>
    /// <param name="malformed">Makes the exception for a file that is too long, or changes while it is read.</param>
    internal static byte[] Read(IDisk disk, string name, int maximumBytes, Func<string, Exception> malformed)
    {
        using IDiskFile file = disk.Open(name);
        if (file.Length > maximumBytes) throw malformed("it is too long");
        byte[] bytes = new byte[file.Length];
        return file.Read(0, bytes) == bytes.Length ? bytes : throw malformed("it changed while it was read");
    }
}
