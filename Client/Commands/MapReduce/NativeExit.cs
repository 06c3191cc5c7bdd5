using System.Runtime.InteropServices;

namespace Quorleans.Client.Commands;

/// <summary>
/// Detects that native code calls <c>exit</c>. .NET raises no event for it, and the process would end with the caller's status, which
/// may be 0. While an instance exists, such a call becomes <see cref="Environment.Exit"/> with status 1.
/// </summary>
/// <remarks>
/// A thread in <c>exit</c> has left the runtime, which aborts if that thread runs managed code again. So the handlers are two functions of
/// the C library: one wakes a thread of ours, and the other waits. Only Linux is supported. A call of <c>_exit</c> runs no handlers.
/// </remarks>
internal sealed partial class NativeExit : IDisposable
{
    private const int SemaphoreBytes = 256;

    // Handlers cannot be removed, so their semaphores are never freed.
    private readonly nint _isCalled, _mayProceed;
    private int _isDecided;

    /// <summary>Starts the detection.</summary>
    public NativeExit()
    {
        if (!OperatingSystem.IsLinux()) return;
        (_isCalled, _mayProceed) = (NewSemaphore(), NewSemaphore());
        AppDomain.CurrentDomain.ProcessExit += Stop;
        new Thread(Watch) { IsBackground = true, Name = "Quorleans: native exit" }.Start();

        // The handlers run in reverse order.
        nint library = NativeLibrary.GetMainProgramHandle();
        if (AddHandler(NativeLibrary.GetExport(library, "sem_wait"), _mayProceed, owner: 0) != 0) return;
        if (AddHandler(NativeLibrary.GetExport(library, "sem_post"), _isCalled, owner: 0) != 0) Dispose();
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        if (!OperatingSystem.IsLinux()) return;
        AppDomain.CurrentDomain.ProcessExit -= Stop;
        if (!TryDecide()) return;
        _ = Post(_mayProceed);
        _ = Post(_isCalled);
    }

    private static nint NewSemaphore()
    {
        nint semaphore = Marshal.AllocHGlobal(SemaphoreBytes);
        _ = Initialize(semaphore, isShared: 0, count: 0);
        return semaphore;
    }

    private void Stop(object? sender, EventArgs e) => Dispose();

    private bool TryDecide() => Interlocked.Exchange(ref _isDecided, 1) == 0;

    private void Watch()
    {
        // A signal interrupts the wait.
        while (Wait(_isCalled) != 0) continue;
        if (!TryDecide()) return;

        // A second call of exit may wait for the first one. So the process ends as soon as the other subscribers have cleaned up.
        AppDomain.CurrentDomain.ProcessExit += static (_, _) => ExitAtOnce(ExitCode.Error);
        Environment.Exit(ExitCode.Error);
    }

    [LibraryImport("libc", EntryPoint = "__cxa_atexit")]
    private static partial int AddHandler(nint handler, nint argument, nint owner);

    [LibraryImport("libc", EntryPoint = "sem_init")]
    private static partial int Initialize(nint semaphore, int isShared, uint count);

    [LibraryImport("libc", EntryPoint = "sem_post")]
    private static partial int Post(nint semaphore);

    [LibraryImport("libc", EntryPoint = "sem_wait")]
    private static partial int Wait(nint semaphore);

    [LibraryImport("libc", EntryPoint = "_exit")]
    private static partial void ExitAtOnce(int status);
}
