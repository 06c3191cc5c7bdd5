namespace Quorleans.Raft.Storage;

/// <summary>
/// A file cannot be opened or renamed at the moment, because too many files are open or another program uses it. Nothing is damaged, and another
/// attempt may succeed.
/// </summary>
internal sealed class FileUnavailableException(string operation, string path, int errno, Exception? inner) : DiskException(operation, path, errno, inner);
