using System.Runtime.InteropServices;
using Quorleans.Sql;

namespace Quorleans.Client.Sql;

/// <summary>Removes a command's files when a signal ends the process at once: a hangup, a quit, or a second interrupt.</summary>
internal sealed class SignalCleanup : IDisposable
{
    private readonly PosixSignalRegistration[] _registrations;
    private int _interrupts;

    public SignalCleanup() => _registrations = Array.ConvertAll(
        [PosixSignal.SIGINT, PosixSignal.SIGTERM, PosixSignal.SIGHUP, PosixSignal.SIGQUIT],
        signal => PosixSignalRegistration.Create(signal, context => Handle(context.Signal)));

    /// <summary>The folder of the database.</summary>
    public WorkFolder? Folder { get; set; }

    /// <summary>The unfinished output file.</summary>
    public string? PartFile { get; set; }

    /// <summary>Notes that the command has outlived its interrupts, as a prompt does.</summary>
    public void ForgetInterrupts() => Volatile.Write(ref _interrupts, 0);

    public void Handle(PosixSignal signal)
    {
        // The first interrupt cancels the command, which then removes its files itself.
        if (signal is PosixSignal.SIGINT or PosixSignal.SIGTERM && Interlocked.Increment(ref _interrupts) == 1) return;
        Folder?.Abort();
        try
        {
            if (PartFile is { } file) File.Delete(file);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // Windows keeps an open file. The next run replaces it.
        }
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        foreach (PosixSignalRegistration registration in _registrations) registration.Dispose();
    }
}
