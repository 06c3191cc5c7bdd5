using Microsoft.Win32.SafeHandles;

namespace Quorleans.MapReduce.Engine;

/// <summary>Makes files durable, and explains failures of the disk.</summary>
internal static class DurableFiles
{
    public static void Sync(SafeFileHandle file, string path)
    {
        try
        {
            FileSync.Sync(file);
        }
        catch (IOException e)
        {
            throw WorkFiles.Failed("written to the disk", path, e);
        }
    }

    /// <summary>Makes the names in a folder durable.</summary>
    public static void SyncFolder(string path)
    {
        try
        {
            FileSync.SyncFolder(path);
        }
        catch (IOException e)
        {
            throw WorkFiles.Failed("written to the disk", path, e);
        }
    }
}
