using System.Text.Json;
using Orleans.Concurrency;
using Orleans.Dashboard;
using Quorleans.GrainInterfaces;
using Quorleans.Grains.Placement;
using Quorleans.Grains.Raft;

namespace Quorleans.Hosting;

/// <summary>A node's answers to the node that writes the archive. The key is the node's name. Only silos call it.</summary>
[Alias("Quorleans.IArchiveGrain")]
internal interface IArchiveGrain : IGrainWithStringKey
{
    /// <summary>Answers an encoded request for tails, or for recent changes with their lifetimes, at once.</summary>
    [AlwaysInterleave, Alias("ReadChanges")]
    Task<Immutable<byte[]?>> ReadChanges(byte[] request);

    /// <summary>Lets the writes of a group wait, for some milliseconds at most.</summary>
    [AlwaysInterleave, Alias("Hold")]
    Task<HoldReply> Hold(string group, int holdMs);

    /// <summary>Reads a group's position as JSON, and ends a hold.</summary>
    [AlwaysInterleave, Alias("Cut")]
    Task<byte[]> Cut(string group, long hold);

    /// <summary>Passes <see cref="Hold"/> on to a leader that the writer cannot reach. Nodes before 0.11 refuse it.</summary>
    [AlwaysInterleave, Alias("RelayHold")]
    Task<HoldReply> RelayHold(string leader, string group, int holdMs);

    /// <summary>The same for <see cref="Cut"/>.</summary>
    [AlwaysInterleave, Alias("RelayCut")]
    Task<byte[]> RelayCut(string leader, string group, long hold);

    /// <summary>Does nothing. A writer of version 0.7 calls it.</summary>
    [AlwaysInterleave, Alias("Report")]
    Task Report(byte[] positions);
}

/// <summary>Forwards the archive's calls to the node.</summary>
[NodePlacement, GrainType("quorleans.archive")]
internal sealed class ArchiveGrain(NodeService node, SiloLocator silos, ILocalSiloDetails silo) : NodeBoundGrain(silos, silo), IArchiveGrain
{
    /// <inheritdoc/>
    [NoProfiling]
    public async Task<Immutable<byte[]?>> ReadChanges(byte[] request) =>
        new(await ArchivedNodes.AnswerAsync(node, request) is { IsEmpty: false } answer ? answer.ToArray() : null);

    /// <inheritdoc/>
    [NoProfiling]
    public Task<HoldReply> Hold(string group, int holdMs) => node.Captures.HoldWritesAsync(group, holdMs);

    /// <inheritdoc/>
    [NoProfiling]
    public async Task<byte[]> Cut(string group, long hold) =>
        JsonSerializer.SerializeToUtf8Bytes(await node.Captures.CutAsync(group, hold), OwnJson.Web);

    /// <inheritdoc/>
    [NoProfiling]
    public Task<HoldReply> RelayHold(string leader, string group, int holdMs) =>
        GrainFactory.GetGrain<IArchiveGrain>(leader).Hold(group, holdMs);

    /// <inheritdoc/>
    [NoProfiling]
    public Task<byte[]> RelayCut(string leader, string group, long hold) => GrainFactory.GetGrain<IArchiveGrain>(leader).Cut(group, hold);

    /// <inheritdoc/>
    [NoProfiling]
    public Task Report(byte[] positions) => Task.CompletedTask;
}
