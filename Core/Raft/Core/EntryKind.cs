namespace Quorleans.Raft;

/// <summary>The purpose of a log entry. The numbers are part of log files and messages.</summary>
public enum EntryKind : byte
{
    /// <summary>The first entry of a new leader, which lets it commit (paper §8). The state machine does not see it.</summary>
    Noop = 1,

    /// <summary>A command for the state machine.</summary>
    Command = 2,

    /// <summary>A configuration of the group (paper §6). It takes effect when it is in the log.</summary>
    Configuration = 3,
}
