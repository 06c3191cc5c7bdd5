namespace Quorleans.Hosting.Shedding;

/// <summary>Marks the code that runs for an admitted request, or for a grain. Its calls pass the door.</summary>
internal sealed class Admission
{
    /// <summary>The mark of a grain's code. It stays with the work that the grain starts on the thread pool.</summary>
    public static readonly Admission OfGrains = new();

    private static readonly AsyncLocal<Admission?> Current = new();
    private volatile bool _hasEnded;

    public static bool CoversCaller => Current.Value is { _hasEnded: false };

    /// <summary>Marks the calling async method, and all work that it starts.</summary>
    public void Begin() => Current.Value = this;

    /// <summary>Removes the mark from work that outlives the request, such as a background job.</summary>
    public void End() => _hasEnded = true;
}
