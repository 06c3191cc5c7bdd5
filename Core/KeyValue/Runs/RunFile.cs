using Quorleans.Raft.Storage;

namespace Quorleans.KeyValue.Runs;

/// <summary>The state of a file. The store's lock guards its counts, and the lock of <see cref="FileHandles"/> the rest.</summary>
internal sealed class RunFile
{
    public RunFile(string name) => (Name, Node) = (name, new LinkedListNode<RunFile>(this));

    public string Name { get; }

    /// <summary>The number of its open runs and writers.</summary>
    public int References { get; set; }

    /// <summary>The length of its open runs.</summary>
    public long UsedBytes { get; set; }

    public IDiskFile? Handle { get; set; }

    /// <summary>The number of reads in progress.</summary>
    public int Readers { get; set; }

    /// <summary>Its place among the open files.</summary>
    public LinkedListNode<RunFile> Node { get; }
}
