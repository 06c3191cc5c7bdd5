namespace Quorleans.Hosting;

/// <summary>A stopping silo's message to each node. The silo repeats it while its grains may still write.</summary>
/// <param name="Silo">The silo's address.</param>
/// <param name="IsDone">Whether the silo has finished using the store.</param>
internal sealed record StopNotice(string Silo, bool IsDone);

/// <summary>The notices that a node has received; see <see cref="GracefulStop"/>. Thread-safe.</summary>
/// <param name="time">The clock.</param>
internal sealed class StopNotices(TimeProvider time)
{
    /// <summary>The time for which a notice counts. Nobody waits longer for a silo that was killed during its stop.</summary>
    public static readonly TimeSpan Validity = TimeSpan.FromSeconds(10);

    private const int MostSilos = 1000, LongestAddress = 100;
    private readonly Dictionary<string, (long At, bool IsDone)> _silos = [];

    /// <summary>Takes a notice.</summary>
    /// <returns>Whether it was valid.</returns>
    public bool Receive(StopNotice notice)
    {
        if (notice.Silo is not { Length: > 0 and <= LongestAddress }) return false;
        lock (_silos)
        {
            // A repeated notice may arrive after the last one.
            _silos[notice.Silo] = (time.GetTimestamp(), notice.IsDone || _silos.GetValueOrDefault(notice.Silo).IsDone);
            if (_silos.Count > MostSilos) _silos.Remove(_silos.MinBy(static silo => silo.Value.At).Key);
        }

        return true;
    }

    /// <summary>Whether a silo has begun to stop.</summary>
    public bool Contains(string silo)
    {
        lock (_silos) return _silos.ContainsKey(silo);
    }

    /// <summary>Returns the stopping silos that still need the store.</summary>
    public string[] FindStopping()
    {
        lock (_silos)
            return [.. from silo in _silos where !silo.Value.IsDone && time.GetElapsedTime(silo.Value.At) < Validity select silo.Key];
    }
}
