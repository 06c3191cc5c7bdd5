using System.Diagnostics;
using System.Globalization;
using System.Text;

namespace Quorleans.Tests.Shared.Processes;

/// <summary>A child process. Disposing of it kills it. The end of this process kills it too, even an end by SIGKILL.</summary>
internal sealed class ChildProcess : IAsyncDisposable
{
    private const int MostKept = 64 * 1024;
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(3);
    private readonly Process _process;
    private readonly StringBuilder _output = new();
    private readonly StringBuilder _error = new();
    private readonly StreamWriter? _log;
    private readonly string _program;
    private IDisposable? _guard;
    private bool _isLogClosed;

    private ChildProcess(string program, Process process, string? log)
    {
        (_program, _process) = (program, process);
        if (log is not null) _log = new StreamWriter(new FileStream(log, FileMode.Append, FileAccess.Write, FileShare.ReadWrite)) { AutoFlush = true };
        process.OutputDataReceived += (_, line) => Add(_output, line.Data);
        process.ErrorDataReceived += (_, line) => Add(_error, line.Data);
    }

    /// <summary>Its id.</summary>
    public int Id => _process.Id;

    /// <summary>Whether it has ended.</summary>
    public bool HasExited => _process.HasExited;

    /// <summary>The standard output so far.</summary>
    public string Output => Read(_output);

    /// <summary>The standard error so far.</summary>
    public string Error => Read(_error);

    /// <summary>Starts a process.</summary>
    /// <param name="program">Its executable.</param>
    /// <param name="arguments">Its arguments.</param>
    /// <param name="input">Its standard input.</param>
    /// <param name="log">A file to which all that it writes is added, too.</param>
    /// <param name="environment">Environment variables beside those of this process.</param>
    /// <param name="folder">Its working directory; null for that of temporary files.</param>
    public static async Task<ChildProcess> StartAsync(
        string program, IEnumerable<string> arguments, string input = "", string? log = null, IReadOnlyDictionary<string, string>? environment = null, string? folder = null)
    {
        (string file, IEnumerable<string> all) = Interrupt.Hears(program, arguments);
        ProcessStartInfo start = new(file, all)
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
            StandardOutputEncoding = Encoding.UTF8,
            StandardErrorEncoding = Encoding.UTF8,
            StandardInputEncoding = new UTF8Encoding(encoderShouldEmitUTF8Identifier: false),
            WorkingDirectory = folder ?? Path.GetTempPath(),
        };

        // The environment of the tests must not affect the tested process.
        foreach (string name in start.Environment.Keys.Where(static name => name.StartsWith("Quorleans__", StringComparison.OrdinalIgnoreCase)).ToArray())
            start.Environment.Remove(name);
        foreach ((string name, string value) in environment ?? new Dictionary<string, string>()) start.Environment[name] = value;
        ChildProcess child = new(program, new Process { StartInfo = start, EnableRaisingEvents = true }, log);
        child._process.Start();
        child._guard = ExitGuard.Add(FormattableString.Invariant($"kill -9 {child.Id}"));
        // The system may give the id to another process.
        child._process.Exited += (_, _) => child._guard.Dispose();
        child._process.BeginOutputReadLine();
        child._process.BeginErrorReadLine();
        try
        {
            await child._process.StandardInput.WriteAsync(input);
            child._process.StandardInput.Close();
        }
        catch (IOException)
        {
            // It ended without reading all of it; its exit status and output tell.
        }

        return child;
    }

    /// <summary>SIGKILL: no code of the process runs any more. Returns when it is gone.</summary>
    public async Task KillAsync()
    {
        TryKill(_process);
        await WaitAsync();
    }

    /// <summary>SIGKILL, without waiting.</summary>
    public void KillNow() => TryKill(_process);

    /// <summary>Sends a signal.</summary>
    /// <param name="name">Such as <c>INT</c>.</param>
    public async Task SignalAsync(string name)
    {
        using Process kill = Process.Start("kill", [$"-{name}", Id.ToString(CultureInfo.InvariantCulture)]);
        await kill.WaitForExitAsync();
    }

    /// <summary>Waits until it has ended and all of its output is here.</summary>
    /// <returns>Its exit status.</returns>
    public async Task<int> WaitAsync(TimeSpan? timeout = null)
    {
        using CancellationTokenSource limit = new(timeout ?? Timeout);
        try
        {
            await _process.WaitForExitAsync(limit.Token);
        }
        catch (OperationCanceledException)
        {
            throw new TimeoutException($"{Path.GetFileName(_program)} ({Id}) has not ended within {timeout ?? Timeout}.\n{this}");
        }

        return _process.ExitCode;
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        if (!_process.HasExited) await KillAsync();
        _guard?.Dispose();
        _process.Dispose();
        if (_log is null) return;
        lock (_log)
        {
            _isLogClosed = true;
            _log.Dispose();
        }
    }

    /// <inheritdoc/>
    public override string ToString() => $"-- stdout\n{Output}\n-- stderr\n{Error}";

    private static void TryKill(Process process)
    {
        try
        {
            process.Kill();
        }
        catch (InvalidOperationException)
        {
            // It has ended by itself.
        }
    }

    private void Add(StringBuilder to, string? line)
    {
        if (line is null) return;
        lock (to)
        {
            to.Append(line).Append('\n');
            // The last lines are kept in memory for error messages.
            if (_log is not null && to.Length > MostKept) to.Remove(0, to.Length - (MostKept / 2));
        }

        if (_log is null) return;
        // A line may arrive after the disposal, and an exception here would end the test process.
        lock (_log)
            if (!_isLogClosed) _log.WriteLine(line);
    }

    private static string Read(StringBuilder from)
    {
        lock (from) return from.ToString();
    }
}
