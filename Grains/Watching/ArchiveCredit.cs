namespace Quorleans.Grains.Watching;

/// <summary>
/// Tells whether large writes must wait, because they would push changes out of the window that the archive has not read. Only the
/// archive's reports give credit, so a starved writer slows those writes down and does not lose them. Thread-safe.
/// </summary>
/// <param name="mostUnreadBytes">The changes that may be unread.</param>
/// <param name="time">The clock.</param>
internal sealed class ArchiveCredit(long mostUnreadBytes, TimeProvider time)
{
    /// <summary>An archive that is silent for this long while writes wait is away. It then gets a gap.</summary>
    public static readonly TimeSpan LongestSilence = TimeSpan.FromSeconds(3);

    private readonly Lock _lock = new();
    private long _takenBytes;
    private long? _readBytes, _waitingSince;

    public bool IsExhausted
    {
        get
        {
            lock (_lock)
            {
                if (!(Volatile.Read(ref _takenBytes) - _readBytes > mostUnreadBytes)) return false;
                if (time.GetElapsedTime(_waitingSince ??= time.GetTimestamp()) >= LongestSilence) _readBytes = null;
                return _readBytes is not null;
            }
        }
    }

    /// <summary>Counts changes that enter the window.</summary>
    public void Take(long bytes) => Interlocked.Add(ref _takenBytes, bytes);

    /// <summary>Takes a report.</summary>
    /// <param name="readBytes">The bytes of all changes that came before the oldest unread one; null lets no write wait.</param>
    public void OnRead(long? readBytes)
    {
        lock (_lock) (_readBytes, _waitingSince) = (readBytes, null);
    }
}
