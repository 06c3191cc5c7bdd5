namespace Quorleans.KeyValue.Members;

/// <summary>The autopilot's record, which the membership table stores without interpreting it.</summary>
/// <param name="Version">The number of its changes; 0: there is no record.</param>
/// <param name="Record">Its bytes, at most <see cref="MembersLimits.MaxEntryBytes"/>.</param>
internal sealed record AutopilotEntry(long Version, ReadOnlyMemory<byte> Record)
{
    /// <summary>The entry before the first change.</summary>
    public static AutopilotEntry None { get; } = new(0, default);
}

/// <summary>Replaces the autopilot's record. The result is <see cref="MembersStatus.Conflict"/> if it has another version.</summary>
/// <param name="Entry">The version that the sender has read, and the new bytes.</param>
internal sealed record PutAutopilot(AutopilotEntry Entry) : MembersCommand;
