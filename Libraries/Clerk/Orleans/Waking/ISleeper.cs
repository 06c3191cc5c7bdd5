namespace Quorleans.Clerk;

/// <summary>An object that <see cref="WakeUps"/> can wake.</summary>
internal interface ISleeper
{
    /// <summary>Called at a requested time. Must return quickly.</summary>
    /// <param name="at">The requested time. Times that were replaced by earlier ones are reported, too.</param>
    void OnWake(long at);
}
