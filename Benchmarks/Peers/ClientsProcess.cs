using System.Diagnostics;
using System.Text.Json;

namespace Quorleans.Benchmarks.Peers;

/// <summary>The process of the callers: see <see cref="ClientsCommand"/>. It ends when this process does, because its input ends.</summary>
internal sealed class ClientsProcess : IAsyncDisposable
{
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(120);
    private readonly Process _process;

    private ClientsProcess(Process process) => _process = process;

    /// <summary>The id of the process.</summary>
    public int Id => _process.Id;

    /// <summary>Starts it. All stores get the same program with the same runtime settings: those of the console.</summary>
    /// <param name="store">The store's name.</param>
    /// <param name="endpoints">Where the store listens.</param>
    public static ClientsProcess Start(string store, string endpoints)
    {
        string program = Path.ChangeExtension(typeof(ClientsProcess).Assembly.Location, OperatingSystem.IsWindows() ? ".exe" : null);
        ProcessStartInfo start = new(program, [ClientsCommand.CommandName, store, endpoints]) { RedirectStandardInput = true, RedirectStandardOutput = true };
        start.Environment["DOTNET_gcServer"] = "0";
        return new ClientsProcess(Process.Start(start) ?? throw new InvalidOperationException($"{program} does not start."));
    }

    /// <summary>Measures one cell.</summary>
    public async Task<CellResult> RunAsync(CellPlan plan, CancellationToken cancellationToken)
    {
        await _process.StandardInput.WriteLineAsync(JsonSerializer.Serialize(plan).AsMemory(), cancellationToken);
        await _process.StandardInput.FlushAsync(cancellationToken);
        string? line = await _process.StandardOutput.ReadLineAsync(cancellationToken).AsTask().WaitAsync(plan.WarmUp + plan.Time + Limit, cancellationToken);
        return JsonSerializer.Deserialize<CellResult>(line ?? throw new InvalidOperationException($"The process of the clients ended during \"{plan.Cell}\"; its message is above."))!;
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        // The rest of this measurement must not share the processors with the next one.
        _process.Kill();
        await _process.WaitForExitAsync();
        _process.Dispose();
    }
}
