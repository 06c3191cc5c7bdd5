using System.Security.Cryptography;
using System.Text;

[assembly: Xunit.AssemblyFixture(typeof(Quorleans.Tests.Shared.CoreLock))]

namespace Quorleans.Tests.Shared;

/// <summary>
/// Reserves two cores while a project's tests run. <c>dotnet test</c> starts one project for each core, and their clusters would starve
/// each other until timeouts expire. Directory.Build.props adds this file to every test project.
/// </summary>
public sealed class CoreLock : IDisposable
{
    private const int CoresOfOne = 2;
    private readonly TaskCompletionSource _held = new(), _done = new();

    /// <summary>Waits until the other test projects of this checkout leave two cores free.</summary>
    public CoreLock()
    {
        // A mutex belongs to a thread, and test runners guarantee none, so it has its own thread.
        new Thread(Hold) { IsBackground = true, Name = nameof(CoreLock) }.Start();
        _held.Task.Wait();
    }

    /// <inheritdoc/>
    public void Dispose() => _done.TrySetResult();

    private static bool TryTake(Mutex mutex)
    {
        try
        {
            return mutex.WaitOne(TimeSpan.FromMilliseconds(200));
        }
        catch (AbandonedMutexException)
        {
            // Its owner has ended. The lock protects nothing that could be inconsistent.
            return true;
        }
    }

    // .ci/run has a file for each project that needs both cores, and locks it while a check of the packages runs.
    private static FileStream? WaitForOtherChecks()
    {
        if (Environment.GetEnvironmentVariable("QUORLEANS_BUSY_LOCKS") is not { Length: > 0 } folder) return null;
        string path = Path.Combine(folder, typeof(CoreLock).Assembly.GetName().Name!);
        while (File.Exists(path))
        {
            try
            {
                return File.Open(path, FileMode.Open, FileAccess.ReadWrite, FileShare.None);
            }
            catch (IOException)
            {
                // .NET cannot wait for a file's lock.
                Thread.Sleep(200);
            }
        }

        return null;
    }

    private void Hold()
    {
        // The folder above PROJECT/bin/CONFIGURATION/FRAMEWORK.
        string tests = Path.GetFullPath("../../../..", AppContext.BaseDirectory);
        string checkout = Convert.ToHexString(SHA256.HashData(Encoding.UTF8.GetBytes(tests)), 0, 8);
        for (int slot = 0; ; slot = (slot + 1) % Math.Max(1, Environment.ProcessorCount / CoresOfOne))
        {
            using Mutex mutex = new(initiallyOwned: false, FormattableString.Invariant($@"Global\Quorleans.Tests.{checkout}.{slot}"));
            if (!TryTake(mutex)) continue;
            using FileStream? alone = WaitForOtherChecks();
            _held.SetResult();
            _done.Task.Wait();
            mutex.ReleaseMutex();
            return;
        }
    }
}
