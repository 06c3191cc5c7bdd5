using System.ComponentModel;

namespace Quorleans.GrainInterfaces;

/// <summary>A request for a range of captured keys, over several shards.</summary>
/// <param name="Ticket">The capture's number.</param>
/// <param name="Shards">The shards.</param>
/// <param name="From">The first key, inclusive; empty for no lower bound.</param>
/// <param name="To">The end, exclusive; empty for no upper bound.</param>
/// <param name="Content">The wanted content.</param>
/// <param name="IsReverse">Whether the last key comes first.</param>
[GenerateSerializer, Immutable, Alias("Quorleans.CaptureRange")]
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record CaptureRange(
    [property: Id(0)] long Ticket, [property: Id(1)] int[] Shards, [property: Id(2)] byte[] From, [property: Id(3)] byte[] To, [property: Id(4)] CaptureContent Content,
    [property: Id(5)] bool IsReverse)
{
    /// <summary>Whether a count may end early. Earlier clients take the first answer for the whole count.</summary>
    [Id(6)] internal bool CountsInPages { get; init; }
}

/// <summary>The parts of captured items that a read returns.</summary>
[GenerateSerializer, Alias("Quorleans.CaptureContent")]
[EditorBrowsable(EditorBrowsableState.Never)]
public enum CaptureContent
{
    /// <summary>Keys, versions and values.</summary>
    Items,

    /// <summary>Keys and versions.</summary>
    Keys,

    /// <summary>The number of keys only.</summary>
    Count,
}

/// <summary>A page of a range.</summary>
/// <param name="Items">Key, version and value of each item; null when the node does not know the capture any more.</param>
/// <param name="Count">The number of keys, if that was wanted.</param>
/// <param name="IsEnd">Whether the range has no more.</param>
[GenerateSerializer, Immutable, Alias("Quorleans.CaptureRangePage")]
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record CaptureRangePage([property: Id(0)] byte[]? Items, [property: Id(1)] long Count, [property: Id(2)] bool IsEnd)
{
    /// <summary>The first key that a count has left out; null if it is complete.</summary>
    [Id(3)] internal byte[]? Next { get; init; }

    /// <inheritdoc cref="CapturePage.Damage"/>
    [Id(4)] internal CaptureDamage? Damage { get; init; }
}
