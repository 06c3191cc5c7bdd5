namespace Quorleans.Providers;

/// <summary>Options of the reminders that are kept in Quorleans.</summary>
public sealed class QuorleansReminderOptions
{
    /// <summary>Separates these reminders from those of other applications with the same ServiceId. Default: empty.</summary>
    public string KeyPrefix { get; set; } = "";

    /// <summary>The key of the <see cref="Clerk.IClerk"/> in the host's services. Default: null, for the one without a key.</summary>
    public object? ClerkKey { get; set; }
}
