using System.Collections.Concurrent;

namespace Quorleans;

/// <summary>The running loops of one host. A node reports their problems to <c>doctor</c>. Thread-safe.</summary>
internal sealed class BackgroundLoops : IDisposable
{
    private readonly ConcurrentDictionary<BackgroundLoop, bool> _loops = new();

    /// <summary>The loops.</summary>
    public IEnumerable<BackgroundLoop> All => _loops.Keys;

    /// <summary>Returns the <see cref="BackgroundLoop.Problem"/> of each loop that has one.</summary>
    public string[] FindProblems() => [.. All.Select(static loop => loop.Problem).OfType<string>().Order(StringComparer.Ordinal)];

    /// <summary>Adds a loop that starts.</summary>
    public void Add(BackgroundLoop loop) => _loops[loop] = true;

    /// <summary>Removes a loop that has ended.</summary>
    public void Remove(BackgroundLoop loop) => _loops.TryRemove(loop, out _);

    /// <summary>Stops the loops in the background. A host may be disposed without being stopped.</summary>
    public void Dispose()
    {
        foreach (BackgroundLoop loop in All) _ = loop.StopAsync();
    }
}
