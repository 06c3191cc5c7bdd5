namespace Quorleans.Providers.Updates;

/// <summary>Tells a grain's other atomic states that the function of an update is running. One for each activation.</summary>
internal sealed class RunningFunction
{
    public bool IsRunning { get; set; }

    /// <summary>A check for each other state that the function has read. It returns an error if the function has changed it.</summary>
    public HashSet<Func<InvalidOperationException?>> Checks { get; } = [];

    public static RunningFunction Of(IGrainContext grain)
    {
        if (grain.GetComponent<RunningFunction>() is not { } function) grain.SetComponent(function = new());
        return function;
    }

    /// <summary>Runs all checks, because each also undoes its change.</summary>
    public InvalidOperationException? End()
    {
        IsRunning = false;
        InvalidOperationException? error = null;
        foreach (Func<InvalidOperationException?> check in Checks) error = check() ?? error;
        Checks.Clear();
        return error;
    }
}
