using System.Runtime.InteropServices;

namespace Quorleans.Client.Commands;

/// <summary>
/// While an instance exists, standard error gets what user code writes to standard output. This includes native code and other processes that it starts.
/// </summary>
/// <remarks>The console's own output meanwhile goes to a duplicate of the original file descriptor.</remarks>
internal sealed partial class PrintsAside : IDisposable
{
    private const int StandardOutput = 1;
    private const int StandardError = 2;
    private const int DuplicateAndCloseOnExec = 1030;
    private readonly TextWriter _out = Console.Out;
    private readonly PipeOutput? _own;
    private readonly int _file = -1;

    /// <summary>Begins.</summary>
    public PrintsAside(ClientOutput output)
    {
        Console.SetOut(Console.Error);
        if (!OperatingSystem.IsLinux()) return;
        _file = Control(StandardOutput, DuplicateAndCloseOnExec, StandardError + 1);
        if (_file < 0) return;
        _own = output.Raw as PipeOutput;
        _own?.Duplicate = _file;
        _ = Replace(StandardError, StandardOutput);
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        Console.SetOut(_out);
        if (_file < 0) return;
        _ = Replace(_file, StandardOutput);
        _own?.Duplicate = null;
        _ = Close(_file);
    }

    [LibraryImport("libc", EntryPoint = "fcntl")]
    private static partial int Control(int file, int command, int argument);

    [LibraryImport("libc", EntryPoint = "dup2")]
    private static partial int Replace(int from, int to);

    [LibraryImport("libc", EntryPoint = "close")]
    private static partial int Close(int file);
}
