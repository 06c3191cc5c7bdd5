using System.Net;
using Quorleans.Silo;
using Quorleans.Tests.Shared;

namespace Quorleans.Processes.Tests.Processes;

/// <summary>
/// The silo program in the tests' process, which needs much less processor time than a process of its own. Use <see cref="SiloProcess"/> for tests of signals, kills, environment variables and
/// working directories.
/// </summary>
internal sealed class HostedSilo : IAsyncDisposable
{
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(3);
    private static readonly HttpClient Web = new(new SocketsHttpHandler { UseProxy = false }) { Timeout = TimeSpan.FromSeconds(5) };
    private readonly CancellationTokenSource _stop = new();
    private readonly StringWriter _error = new();
    private readonly Task<int> _ended;

    private HostedSilo(IEnumerable<string> arguments) =>
        _ended = Task.Run(() => ServerCommand.InvokeAsync([.. arguments], (options, _) => Server.RunAsync(options, _stop.Token, _error), _error));

    /// <summary>Starts it and waits until it is ready.</summary>
    public static async Task<HostedSilo> StartAsync(SiloSetup setup)
    {
        HostedSilo silo = new(setup.Arguments);
        try
        {
            await Eventually.Holds("the silo is ready", async () =>
            {
                if (silo._ended.IsCompleted) return true;
                using HttpResponseMessage answer = await Web.GetAsync(new Uri(setup.Http, "/readyz"));
                return answer.StatusCode == HttpStatusCode.OK;
            }, Expected.FailedRequest);
            Assert.False(silo._ended.IsCompleted, $"The silo has ended.\n{silo._error}");
            return silo;
        }
        catch
        {
            await silo.DisposeAsync();
            throw;
        }
    }

    /// <summary>Starts one that shall refuse, and waits until it has ended.</summary>
    /// <returns>Its exit status and the lines on its standard error.</returns>
    public static async Task<(int Status, string[] Lines)> RunRefusedAsync(IEnumerable<string> arguments)
    {
        await using HostedSilo silo = new(arguments);
        int status = await silo._ended.WaitAsync(Timeout);
        return (status, silo._error.ToString().Split('\n', StringSplitOptions.RemoveEmptyEntries));
    }

    /// <summary>Asks it to stop, and waits until it has, as it should.</summary>
    public async Task StopAsync()
    {
        await _stop.CancelAsync();
        Assert.Equal((0, ""), (await _ended.WaitAsync(Timeout), _error.ToString()));
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _ended.WaitAsync(Timeout);
        _stop.Dispose();
        await _error.DisposeAsync();
    }
}
