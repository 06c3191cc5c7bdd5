using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;
using Quorleans.Benchmarks.Peers.Servers;
using Quorleans.Tests.Shared.Processes;

namespace Quorleans.Benchmarks.Application;

/// <summary>Gives running processes a slow disk and a slow network, with the C programs beside this file.</summary>
/// <param name="folder">The folder of the compiled programs.</param>
internal sealed class Conditions(string folder)
{
    private const int SyncMicroseconds = 1000;
    private const UnixFileMode Shared = UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.OtherRead | UnixFileMode.OtherWrite;

    private string Library => Path.Combine(folder, "preload.so");

    private string Relay => Path.Combine(folder, "relay");

    private string Delays => Path.Combine(folder, "delays");

    /// <summary>Compiles the programs in a folder.</summary>
    /// <exception cref="InvalidOperationException">This machine cannot.</exception>
    public static async Task<Conditions> CompileAsync(string folder, CancellationToken cancellationToken)
    {
        if (!OperatingSystem.IsLinux()) throw new InvalidOperationException("Delays need Linux and cc.");
        Conditions conditions = new(folder);
        conditions.Exchange(0, 0);
        // PostgreSQL may run as another user.
        File.SetUnixFileMode(conditions.Delays, Shared);
        await CompileAsync("preload.c", "-shared", "-fPIC", "-o", conditions.Library);
        await CompileAsync("relay.c", "-o", conditions.Relay);
        return conditions;

        Task CompileAsync(string source, params string[] options) => Repository.RunAsync(
            ["cc", "-O2", $"-DDELAYS=\"{conditions.Delays}\"", .. options, $"Benchmarks/Application/Delays/{source}"], cancellationToken);
    }

    /// <summary>Starts the relay. Its endpoint is its port.</summary>
    public Task<IPeerServers> StartRelayAsync(CancellationToken cancellationToken)
    {
        int port = Ports.FindRun(1);
        string text = port.ToString(CultureInfo.InvariantCulture);
        return ServerProcesses.StartAsync(text, Relay, [[text]], IsReadyAsync, cancellationToken);

        async Task<bool> IsReadyAsync(CancellationToken cancellation)
        {
            using TcpClient connection = new();
            await connection.ConnectAsync(IPAddress.Loopback, port, cancellation);
            return true;
        }
    }

    /// <summary>The variables of a process whose syncs can be slowed, and with a relay also its connections.</summary>
    public Dictionary<string, string> VariablesFor(IPeerServers? relay) =>
        relay is null ? new() { ["LD_PRELOAD"] = Library } : new() { ["LD_PRELOAD"] = Library, ["RELAY_PORT"] = relay.Endpoints };

    /// <summary>The same contender, with 1 ms more for each sync and with a round trip, during its slices.</summary>
    public Contender Slow(Contender contender, int roundTripMilliseconds) => contender with
    {
        RunAsync = async time =>
        {
            Exchange(SyncMicroseconds, roundTripMilliseconds * 1000 / 2);
            Task<Slice> slice = contender.RunAsync(time);
            await Task.WhenAny(slice);
            return Exchange(0, 0) > 0 || !slice.IsCompletedSuccessfully
                ? await slice
                : throw new InvalidOperationException($"{contender.Name} does not sync through {Library}.");
        },
    };

    /// <summary>Writes <c>struct delays</c>.</summary>
    /// <returns>The number of slowed syncs since the last call.</returns>
    private int Exchange(int syncMicroseconds, int oneWayMicroseconds)
    {
        using SafeFileHandle file = File.OpenHandle(Delays, FileMode.OpenOrCreate, FileAccess.ReadWrite);
        Span<int> before = [0, 0, 0];
        RandomAccess.Read(file, MemoryMarshal.AsBytes(before), 0);
        RandomAccess.Write(file, MemoryMarshal.AsBytes<int>([syncMicroseconds, oneWayMicroseconds, 0]), 0);
        return before[2];
    }
}
