namespace Quorleans.MapReduce.Engine;

/// <summary>
/// The state of an input file before it is read. With it, a job notices that the file changes, and does not mix two contents. Logs may grow:
/// <code>
/// the same file, with the same time of its last change     unchanged
/// longer, with the same mark up to its former end          read up to that end
/// another file, when nothing more is read by this name      unchanged, because the open handle belongs to the former file
/// anything else                                            an error
/// </code>
/// </summary>
internal sealed class InputState
{
    private const int MaxLooks = 10;
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(10);
    private readonly string _path;
    private readonly FileFacts _facts;

    private InputState(string path, FileFacts facts) => (_path, _facts, Mark) = (path, facts, InputMark.Of(path, facts.Bytes));

    /// <summary>The kind of the file.</summary>
    public FileKind Kind => _facts.Kind;

    /// <summary>The length and a checksum of the file, after following links.</summary>
    public InputMark Mark { get; }

    /// <summary>The current state of a file.</summary>
    /// <returns>Null if the file is missing.</returns>
    /// <exception cref="IOException">It cannot be read.</exception>
    /// <exception cref="UnauthorizedAccessException">The same.</exception>
    public static InputState? Of(string path) => FileFacts.Find(path) is { } facts ? new InputState(path, facts) : null;

    /// <summary>Whether a part is the whole file, so that no other part can come from a file that replaces this one.</summary>
    public bool IsWhole(FileRange range) => range.Start == 0 && range.End >= _facts.Bytes;

    /// <summary>Checks that the file has not changed.</summary>
    /// <param name="mayBeReplaced">Whether another file may have its name, because nothing more is read by that name.</param>
    /// <exception cref="MapReduceException">It has.</exception>
    /// <exception cref="IOException">It cannot be read.</exception>
    public void Check(bool mayBeReplaced = false)
    {
        for (int looks = 1; ; looks++)
        {
            // A file that was deleted can still be read through its open handle.
            if (FileFacts.Find(_path) is not { } now || now == _facts) return;
            bool isOther = now.Identity != _facts.Identity;
            if (isOther && mayBeReplaced) return;
            if (!isOther && now.Bytes > _facts.Bytes && InputMark.Of(_path, _facts.Bytes) == Mark) return;
            if (isOther || now.Bytes != _facts.Bytes || looks == MaxLooks)
                throw Changed(_path, isOther ? "replaced by another file" : "changed");

            // Linux changes the time of a file that grows before its size.
            Thread.Sleep(Pause);
        }
    }

    /// <summary>The error for an input that is not the one that the job planned.</summary>
    public static MapReduceException Changed(string path, string how) =>
        new(JobFailure.Input, $"the input {path} was {how} while the job ran; run the job again") { IsLasting = true };
}
