namespace Quorleans.Providers.Reminders;

/// <summary>
/// Converts the start of a row to the clock of Orleans' reminder service. After the calendar was set back, the start of a reminder that
/// already ticks may lie in the future again, and Orleans would stop it at its next reading of the table. Thread-safe.
/// </summary>
internal sealed class StartedReminders
{
    // The oldest rows are forgotten beyond twice this number. They wait for their start again.
    private const int GenerationRows = 100_000;

    private readonly Lock _lock = new();

    // For the hash of each row, the lead with which the service has it.
    private Dictionary<long, TimeSpan> _leads = [], _olderLeads = [];

    /// <summary>Returns the start of a stored row by the service's clock.</summary>
    public DateTime GetStart(ReminderEntry row, ForwardClock clock)
    {
        TimeSpan lead = clock.Lead;
        DateTime now = clock.GetUtcNow().UtcDateTime;
        long hash = Hash(row);
        lock (_lock)
        {
            bool isKnown = _leads.TryGetValue(hash, out TimeSpan earlier) || _olderLeads.TryGetValue(hash, out earlier);
            if (isKnown && row.StartAt.AddClamped(earlier) <= now && row.StartAt.AddClamped(lead) > now) lead = earlier;
        }

        Remember(row, lead);
        return row.StartAt.AddClamped(lead);
    }

    /// <summary>Notes the lead with which the service has a row.</summary>
    public void Remember(ReminderEntry row, TimeSpan lead)
    {
        lock (_lock)
        {
            _leads[Hash(row)] = lead;
            if (_leads.Count == GenerationRows) (_olderLeads, _leads) = (_leads, []);
        }
    }

    private static long Hash(ReminderEntry row) =>
        ((long)row.GrainId.GetUniformHashCode() << 32) | (uint)HashCode.Combine(row.ReminderName, row.ETag);
}
