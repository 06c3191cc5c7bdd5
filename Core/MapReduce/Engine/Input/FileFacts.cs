using System.Runtime.InteropServices;

namespace Quorleans.MapReduce.Engine;

/// <summary>The file or folder that a path leads to, after following links.</summary>
internal enum FileKind
{
    /// <summary>A regular file.</summary>
    File,

    /// <summary>A folder.</summary>
    Folder,

    /// <summary>A named pipe, or the end of one.</summary>
    Pipe,

    /// <summary>A device or a socket.</summary>
    Device,
}

/// <summary>Kind, size and identity of a file. Two paths with the same identity lead to the same file, even through links.</summary>
/// <param name="Kind">The kind.</param>
/// <param name="Bytes">The size of a regular file.</param>
/// <param name="ModifiedAt">The time of its last change, in a unit of the system.</param>
/// <param name="Identity">Device, inode number and time of creation, because numbers are used again; if the system does not report them, the path without links.</param>
internal readonly partial record struct FileFacts(FileKind Kind, long Bytes, long ModifiedAt, string Identity)
{
    private const int CurrentFolder = -100;
    private const int StructBytes = 256;
    private const uint WantedFields = 0x1 | 0x40 | 0x100 | 0x200 | 0x800;
    private const int KindMask = 0xF000;

    /// <summary>Looks at a path.</summary>
    /// <returns>Null when nothing is there, which is also true for a link that leads nowhere.</returns>
    public static FileFacts? Find(string path)
    {
        if (OperatingSystem.IsLinux())
        {
            try
            {
                return FindByNumber(path);
            }
            catch (EntryPointNotFoundException)
            {
                // An older C library: go by paths.
            }
        }

        return FindByPath(path);
    }

    private static unsafe FileFacts? FindByNumber(string path)
    {
        byte* found = stackalloc byte[StructBytes];
        if (Statx(CurrentFolder, path, 0, WantedFields, found) != 0) return null;
        FileKind kind = (*(ushort*)(found + 28) & KindMask) switch
        {
            0x8000 => FileKind.File,
            0x4000 => FileKind.Folder,
            0x1000 => FileKind.Pipe,
            _ => FileKind.Device,
        };
        return new FileFacts(kind, (long)*(ulong*)(found + 40), (*(long*)(found + 112) * 1_000_000_000) + *(uint*)(found + 120), $"{*(uint*)(found + 136)}:{*(uint*)(found + 140)}:{*(ulong*)(found + 32)}:{*(long*)(found + 80)}:{*(uint*)(found + 88)}");
    }

    private static FileFacts? FindByPath(string path)
    {
        FileSystemInfo entry = Directory.Exists(path) ? new DirectoryInfo(path) : new FileInfo(path);
        if (!entry.Exists) return null;
        FileSystemInfo target = entry.ResolveLinkTarget(returnFinalTarget: true) ?? entry;
        if (!target.Exists) return null;
        string real = target.FullName;
        return new FileFacts(entry is DirectoryInfo ? FileKind.Folder : FileKind.File, entry is FileInfo ? new FileInfo(real).Length : 0, File.GetLastWriteTimeUtc(real).Ticks, real);
    }

    [LibraryImport("libc", EntryPoint = "statx", StringMarshalling = StringMarshalling.Utf8)]
    private static unsafe partial int Statx(int folder, string path, int flags, uint mask, byte* found);
}
