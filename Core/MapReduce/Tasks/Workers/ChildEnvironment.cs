namespace Quorleans.MapReduce.Tasks;

/// <summary>The environment of the processes that run users' code.</summary>
internal static class ChildEnvironment
{
    /// <summary>
    /// Removes the variables with the cluster's secret. A task that prints its environment would put it into the job's log.
    /// </summary>
    public static void RemoveSecrets(IDictionary<string, string?> environment)
    {
        foreach (string name in environment.Keys.Where(IsSecret).ToArray()) environment.Remove(name);
    }

    private static bool IsSecret(string name) =>
        name.Contains("QUORLEANS", StringComparison.OrdinalIgnoreCase) && name.Contains("SECRET", StringComparison.OrdinalIgnoreCase);
}
