namespace Quorleans.Providers.Backplanes;

/// <summary>
/// A transient service that reports the disposal of its host. A host disposes its services in the reverse order of their creation, so
/// those that existed before this one still work then.
/// </summary>
internal sealed class DisposalNotice : IDisposable
{
    /// <summary>Called once.</summary>
    public Action? Disposing { get; set; }

    /// <inheritdoc/>
    public void Dispose()
    {
        Disposing?.Invoke();
        Disposing = null;
    }
}
