namespace Quorleans.Providers.Storage;

/// <summary>Lets the package Quorleans.Testing fail the writes of grain states. No other silo has this service.</summary>
internal interface IWriteInterceptor
{
    /// <summary>Makes one attempt of a write, or not.</summary>
    /// <param name="key">The state's key.</param>
    /// <param name="send">Makes the attempt. It returns the new version, or null if a condition was false.</param>
    /// <exception cref="InterceptedWriteException">The write must fail, without a further attempt or a look-up.</exception>
    Task<long?> SendAsync(StateKey key, Func<Task<long?>> send);
}

/// <summary>Ends a write as an outage of the store does.</summary>
/// <param name="wasSent">Whether the store has received the write.</param>
/// <param name="message">The cause, as a sentence.</param>
internal sealed class InterceptedWriteException(bool wasSent, string message) : Exception(message)
{
    /// <summary>Whether the store has received the write.</summary>
    public bool WasSent => wasSent;
}
