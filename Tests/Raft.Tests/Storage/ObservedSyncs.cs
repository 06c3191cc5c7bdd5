using Microsoft.Win32.SafeHandles;
using Quorleans.Raft.Storage;

namespace Quorleans.Raft.Tests;

/// <summary>The file operations of this system. Reports each directory that is synced.</summary>
internal sealed class ObservedSyncs(Action<string> synced) : SystemFiles
{
    public override void Sync(SafeFileHandle file, string path) => Current.Sync(file, path);

    public override void SyncDirectory(string path)
    {
        Current.SyncDirectory(path);
        synced(path);
    }

    public override FileStream? OpenAlone(string path) => Current.OpenAlone(path);

    public override bool IsForbidden(int error) => Current.IsForbidden(error);

    protected override int ErrorOf(Exception cause) => UnixFiles.ErrnoOf(cause);

    protected override bool IsFull(int error) => false;

    protected override bool IsBusy(string operation, int error) => false;
}
