using System.ComponentModel;

namespace Quorleans.KeyValue.Members;

/// <summary>The limits of the membership table. They are constants, because all replicas must accept and refuse the same commands.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class MembersLimits
{
    /// <summary>The maximum number of rows, including dead silos: 1,024. Orleans removes dead silos long before.</summary>
    public const int MaxRows = 1024;

    /// <summary>The maximum length of a silo's address or a node's name: 128 bytes.</summary>
    public const int MaxNameBytes = 128;

    /// <summary>The maximum length of an entry: 16 KiB. A vote against a silo takes about 50 bytes.</summary>
    public const int MaxEntryBytes = 16 << 10;

    /// <summary>The maximum length of a command or a query in bytes.</summary>
    public const int MaxRequestBytes = MaxEntryBytes + 1024;

    /// <summary>The number of recent inserts and updates whose results are kept for retries: 256.</summary>
    public const int MaxRemembered = 256;

    /// <summary>The maximum number of added nodes: 64.</summary>
    public const int MaxNodes = 64;

    /// <summary>The maximum number of removed nodes, whose names are kept forever: 4,096.</summary>
    public const int MaxRemovedNodes = 4096;

    /// <summary>The maximum number of users: 256.</summary>
    public const int MaxUsers = 256;

    /// <summary>The maximum length of a user's verifier and of the nodes' secret: 128 bytes.</summary>
    public const int MaxVerifierBytes = 128;

    /// <summary>The largest age in milliseconds, positive or negative: about 35,000 years.</summary>
    public const long MaxAgeMs = 1L << 50;
}
