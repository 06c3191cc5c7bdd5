using System.Collections.Immutable;
using System.Security.Cryptography;
using System.Text;
using Quorleans.Grains.Raft;
using Quorleans.Raft;
using Quorleans.Raft.Storage;

namespace Quorleans.Hosting;

/// <summary>
/// Lets a stopped node continue without a lost majority of the nodes. It appends a configuration to the log of each group in which only the survivors are
/// members, so that they can elect a leader among themselves:
/// <code>
/// members n1 n2 n3, n2 and n3 are lost      n1: … 57 58 59    →    … 57 58 59 60{n1}, of a term that no election has reached
/// </code>
/// Entries that only the lost nodes had are lost, even if they were acknowledged. The node gets a new cluster id, so that lost nodes which come back are refused. All survivors compute
/// the same id from the old one and their names.
/// </summary>
internal static class SurvivorRecovery
{
    // Elections never use so many terms. So no survivor has another entry of this index and term, and the most advanced log stays the most advanced.
    private const long Leap = 1L << 32;

    /// <summary>A group on the node, and the effect of the recovery on it.</summary>
    /// <param name="Group">The group.</param>
    /// <param name="Members">The nodes that had its replicas.</param>
    /// <param name="Survivors">Those that continue.</param>
    /// <param name="LastEntry">The last entry that this node has.</param>
    /// <param name="Entries">The number of entries that were not known to be committed. They are kept.</param>
    public sealed record GroupOutlook(string Group, IReadOnlyList<string> Members, IReadOnlyList<string> Survivors, long LastEntry, long Entries)
    {
        /// <summary>Whether the group has a majority without any change.</summary>
        public bool HasMajority => Survivors.Count > Members.Count / 2;
    }

    /// <summary>Examines a stopped node, and optionally changes it. Repeated, it completes an interrupted change. After a complete one it changes nothing,
    /// unless the node has run in between.</summary>
    /// <param name="node">The node.</param>
    /// <param name="survivors">The names of all surviving nodes.</param>
    /// <param name="isChange">Whether to change the node; otherwise nothing is written.</param>
    /// <param name="examined">Receives the groups before anything is changed.</param>
    /// <exception cref="ClusterException">The node runs, or its directory cannot be used.</exception>
    public static IReadOnlyList<GroupOutlook> Run(
        ConfiguredNode node, IReadOnlyList<string> survivors, bool isChange, Action<IReadOnlyList<GroupOutlook>>? examined = null)
    {
        ClusterDescription description = ClusterFile.Read(node.Data)
            ?? throw new ClusterException(ClusterError.DataDirectory, $"The data directory '{node.Data}' belongs to no cluster. Run this on the machine of a node that has survived.");
        Guid old = NodeDirectory.Peek(node.Data)?.ClusterId ?? description.ClusterId;
        try
        {
            using NodeDirectory directory = NodeDirectory.Open(node.Data, node.Name, old);
            using OfflineLog offline = new(directory);
            (WriteAheadLog log, LogRecovery recovery) = (offline.Log, offline.Recovery);
            if (recovery.Corruption is { } corruption) throw new ClusterException(ClusterError.DataDirectory, $"The log of node '{node.Name}' is corrupt ({corruption}). Recover another survivor.");
            Guid id = Derive(old, survivors);
            List<GroupOutlook> groups = [];
            List<(RecoveredGroup Group, Membership Members, ImmutableArray<Member> Left)> open = [];
            foreach (RecoveredGroup group in recovery.Groups.OrderBy(static group => group.Id.Name, StringComparer.Ordinal))
            {
                Membership members = MembersOf(group);
                ImmutableArray<Member> left = [.. members.All().Where(member => survivors.Contains(member.Node)).OrderBy(static member => member.Id)];
                GroupOutlook outlook = new(
                    group.Id.Name, [.. members.All().Select(static member => member.Node)], [.. left.Select(static member => member.Node)], group.Log.LastIndex.Value,
                    Math.Max(0, group.Log.LastIndex.Value - group.HardState.Commit.Value));
                groups.Add(outlook);
                if (left.Length > 0 && !IsDone(group, members, left)) open.Add((group, members, left));
            }

            examined?.Invoke(groups);

            // The identity is written last. If it has the cluster's id, and all groups are done, so is the whole change.
            bool isComplete = open.Count == 0 && groups.Any(static group => group.Survivors.Count > 0) && old == description.ClusterId;
            if (!isChange || isComplete) return groups;
            if (groups.Count == 0 && old != description.ClusterId)
            {
                // An earlier call has changed the description, and the node has not run since. With other survivors than in that call, the other nodes compute their id from the one of that call.
                if (id == description.ClusterId) return groups;
                (directory.Identity with { ClusterId = description.ClusterId }).Write(directory.Disk);
                id = Derive(description.ClusterId, survivors);
            }

            ClusterFile.Write(node.Data, description with { ClusterId = id });
            foreach ((RecoveredGroup group, Membership members, ImmutableArray<Member> left) in open) Append(log, group, members, left);
            if (open.Count > 0) offline.Flush();
            // Without replicas, the log does not show that the change is complete. A repeated call then needs the former id to compute the same new one. See Complete.
            if (groups.Count > 0) (directory.Identity with { ClusterId = id }).Write(directory.Disk);
            return groups;
        }
        catch (Exception cause) when (cause is NodeDirectoryException or DiskException)
        {
            throw new ClusterException(ClusterError.DataDirectory, cause.Message, cause);
        }
    }

    /// <summary>Completes the change of a node without replicas, at its next start: gives its disk the id of the recovered cluster.</summary>
    /// <param name="node">The node.</param>
    /// <param name="description">The cluster's description in the node's directory.</param>
    /// <exception cref="NodeDirectoryException">The directory cannot be used.</exception>
    /// <exception cref="DiskException">The disk failed.</exception>
    public static void Complete(ConfiguredNode node, ClusterDescription description)
    {
        if (NodeDirectory.Peek(node.Data) is not { } identity || identity.ClusterId == description.ClusterId) return;
        using NodeDirectory directory = NodeDirectory.Open(node.Data, node.Name, identity.ClusterId);
        using OfflineLog offline = new(directory);
        // The change of a node with replicas was interrupted. The node does not start until the command is repeated.
        if (offline.Recovery is { Corruption: null, Groups.Count: 0 }) (identity with { ClusterId = description.ClusterId }).Write(directory.Disk);
    }

    /// <summary>The name of the node whose data a folder has; null if it has none.</summary>
    /// <exception cref="ClusterException">The node's identity is unreadable or damaged.</exception>
    public static string? NodeOf(string folder)
    {
        try
        {
            return NodeDirectory.Peek(folder)?.Node;
        }
        catch (Exception cause) when (cause is NodeDirectoryException or DiskException)
        {
            throw new ClusterException(ClusterError.DataDirectory, cause.Message, cause);
        }
    }

    private static Membership MembersOf(RecoveredGroup group)
    {
        LogEntry last = group.Entries.LastOrDefault(static entry => entry.Kind == EntryKind.Configuration);
        return last.Kind == EntryKind.Configuration ? MembershipCodec.Decode(last.Payload.Span) : group.Snapshot?.Membership ?? group.Initial;
    }

    // Whether the log ends with the entry that an earlier call has appended.
    private static bool IsDone(RecoveredGroup group, Membership members, ImmutableArray<Member> left)
    {
        if (group.Entries.Count == 0 || group.Entries[^1] is not { Kind: EntryKind.Configuration } last) return false;
        Term before = group.Entries.Count > 1 ? group.Entries[^2].Term : group.Snapshot?.Term ?? Term.Zero;
        return last.Term.Value - before.Value >= Leap && members.All().OrderBy(static member => member.Id).SequenceEqual(left);
    }

    private static void Append(WriteAheadLog log, RecoveredGroup group, Membership members, ImmutableArray<Member> left)
    {
        (Term term, LogTime time) = group.Entries.Count > 0 ? (group.Entries[^1].Term, group.Entries[^1].Time) : (group.Snapshot?.Term ?? Term.Zero, group.Snapshot?.Time ?? default);
        LogIndex index = group.Log.LastIndex.Next;
        // Survivors whose logs end alike append the same entry. If they do not, the next leader's log replaces the others.
        LogEntry entry = new(index, new Term(term.Value + Leap), EntryKind.Configuration, time, MembershipCodec.Encode(new Membership { Voters = left, NextId = members.NextId, Index = index }));
        // A term in which no member has voted. It comes first, because no entry may have a later term than the node.
        HardState state = group.HardState;
        Term highest = state.Term > entry.Term ? state.Term : entry.Term;
        log.SetHardState(group.Log, new HardState(highest.Next, MemberId.None, state.Commit));
        log.AppendEntries(group.Log, [entry]);
    }

    private static Guid Derive(Guid old, IReadOnlyList<string> survivors) =>
        new(SHA256.HashData(Encoding.UTF8.GetBytes($"{old} {string.Join(' ', survivors.Order(StringComparer.Ordinal))}")).AsSpan(0, 16));
}
