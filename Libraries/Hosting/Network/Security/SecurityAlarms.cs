namespace Quorleans.Hosting;

/// <summary>The alarms about certificates, secrets and users.</summary>
internal static class SecurityAlarms
{
    // Tools that renew certificates usually do so 30 days before the end.
    private static readonly TimeSpan Warning = TimeSpan.FromDays(21), Urgent = TimeSpan.FromDays(1);

    /// <summary>Finds the problems in a node's report.</summary>
    public static IEnumerable<ClusterAlarm> Find(NodeOverview node, ClusterOverview overview)
    {
        if (node.Details is { CertificateExpiresMs: { } expires, ClockMs: var now }
            && FindExpiry($"The certificate of node {node.Name}", FromMs(expires), FromMs(now)) is { } alarm)
            yield return alarm;

        string[] weak = [.. overview.Nodes.Where(static other => other.Details is { HasWeakSecret: true }).Select(static one => one.Name)];
        if (weak.FirstOrDefault() == node.Name)
        {
            yield return new ClusterAlarm(
                AlarmKinds.WeakSecret, false,
                $"The secret of {string.Join(", ", weak)} is not random. Anyone who guesses it can read and change all data.",
                ClusterSecret.HowToRotate);
        }

        // All nodes have the same users, so only the first one reports.
        if (overview.Nodes.FirstOrDefault(static other => other.Details is { LacksUsers: true })?.Name == node.Name)
        {
            yield return new ClusterAlarm(
                AlarmKinds.NoUsers, false, "The cluster has no user, so every client with a certificate may do everything.",
                "user add NAME --role operate");
        }
    }

    /// <summary>Returns an alarm if a certificate has expired or will do so soon, otherwise null.</summary>
    /// <param name="certificate">The subject of the alarm's sentence.</param>
    /// <param name="expiry">The time at which the certificate, or one of its authorities, expires.</param>
    /// <param name="now">The current time.</param>
    public static ClusterAlarm? FindExpiry(string certificate, DateTimeOffset expiry, DateTimeOffset now) => expiry - now > Warning
        ? null
        : new ClusterAlarm(
            AlarmKinds.Certificate, expiry - now < Urgent,
            $"{certificate}, or its authority, {(expiry < now ? "expired" : "expires")} on {CertificateTrust.Format(expiry)}.",
            "Make a new certificate and replace the files. No restart is needed.");

    private static DateTimeOffset FromMs(long ms) => DateTimeOffset.FromUnixTimeMilliseconds(ms);
}
