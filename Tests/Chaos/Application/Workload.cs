namespace Quorleans.Chaos;

/// <summary>
/// Uses one feature of the application during the faults, and checks its promises. Its grains are in Tests/ChaosApplication.
/// </summary>
/// <param name="name">The feature, for progress and violations.</param>
/// <param name="log">Receives violations.</param>
internal abstract class Workload(string name, Log log)
{
    private const int MostSaid = 5;
    private int _acknowledged, _problems;

    /// <summary>The feature.</summary>
    public string Name => name;

    /// <summary>How many writes were acknowledged.</summary>
    public int Acknowledged => _acknowledged;

    /// <summary>Whether clients call <see cref="StepAsync"/>.</summary>
    public virtual bool HasClients => true;

    /// <summary>How many violations it has found.</summary>
    public int Problems => _problems;

    /// <summary>Makes one write. Clients run concurrently, and each makes one step at a time.</summary>
    /// <param name="client">The client's number, from 0 on.</param>
    public abstract Task StepAsync(int client);

    /// <summary>Compares the store with the recorded outcomes, after the last fault and the last step.</summary>
    public abstract Task CheckAsync();

    /// <summary>Counts an acknowledged write.</summary>
    protected void Acknowledge() => Interlocked.Increment(ref _acknowledged);

    /// <summary>Logs the workload's first violations, and counts the others.</summary>
    protected void Report(IEnumerable<string> problems)
    {
        foreach (string problem in problems)
            if (Interlocked.Increment(ref _problems) <= MostSaid) log.Violate($"{name}: {problem}");
    }
}
