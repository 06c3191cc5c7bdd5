using System.Runtime.CompilerServices;

namespace Quorleans.KeyValue.Store;

/// <summary>Space inside a tree's node for the prefix that all its keys share.</summary>
[InlineArray(Capacity)]
internal struct ShortPrefix
{
    /// <summary>The maximum length in bytes.</summary>
    public const int Capacity = 32;

    private byte _first;
}
