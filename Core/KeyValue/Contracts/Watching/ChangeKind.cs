using System.ComponentModel;

namespace Quorleans.KeyValue;

/// <summary>The kinds of changes that a watch delivers. The numbers are part of messages.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public enum ChangeKind : byte
{
    /// <summary>No change; it ends a list.</summary>
    None = 0,

    /// <summary>The key has a new value.</summary>
    Put = 1,

    /// <summary>Bytes were appended to the key's value. The change holds only these.</summary>
    Append = 2,

    /// <summary>The key was removed.</summary>
    Delete = 3,

    /// <summary>No change: the key's value when the watch began.</summary>
    State = 4,
}
