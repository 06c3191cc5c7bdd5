using Quorleans.Raft;

namespace Quorleans.KeyValue.Members;

/// <summary>
/// Writes and reads snapshots of the membership table, version 5 (parts as in <see cref="MembersCodec"/>;
/// the storage's files have checksums of their own):
/// <code>
/// snapshot = "QMEM"  version(1 byte)  u clusterVersion  u logTime  s turn  z turnUntil  answer
///            u count (request(16)  status(1))*  nodes  users  entry
/// </code>
/// Version 4, without the autopilot's entry, is written until there is one.
/// Version 3, without users, is written until there is a user. Versions 2, without the cluster version, and 1, without that and the nodes, are written as long as the cluster version
/// is 1, so that a node with an older program can read them: version 1 until the first node is added or removed.
/// </summary>
/// <param name="state">The state. It must not change.</param>
internal sealed class MembersSnapshot(MembersState state) : ISnapshotView
{
    public const byte Version = 5;

    private const byte WithoutNodes = 1, WithoutClusterVersion = 2, WithoutUsers = 3, WithoutAutopilot = 4;

    // Limits the memory that a damaged file can allocate: slightly more than all rows of maximum length.
    private const int MaxBytes = 2 * MembersLimits.MaxRows * (MembersLimits.MaxEntryBytes + 1024);

    private static ReadOnlySpan<byte> Magic => "QMEM"u8;

    /// <inheritdoc/>
    public void Dispose()
    {
    }

    /// <inheritdoc/>
    public void WriteTo(Stream destination, CancellationToken cancellationToken)
    {
        PayloadWriter writer = new(4096);
        writer.Raw(Magic);
        byte version = state switch
        {
            { ClusterVersion: ClusterFormats.First } => state.NodesVersion == 0 ? WithoutNodes : WithoutClusterVersion,
            { Autopilot.Version: > 0 } => Version,
            _ => state.UsersVersion == 0 ? WithoutUsers : WithoutAutopilot,
        };
        writer.Byte(version);
        if (version > WithoutClusterVersion) writer.Varint((long)state.ClusterVersion);
        writer.Varint(state.TimeMs);
        MembersCodec.Text(writer, state.Turn);
        MembersCodec.Signed(writer, state.TurnUntilMs);
        MembersCodec.Write(writer, new MembersAnswer(state.Version, state.Etag, [.. state.Rows.Values]));
        writer.Varint((long)state.Remembered.Count);
        foreach ((Guid request, MembersStatus status) in state.Remembered)
        {
            request.TryWriteBytes(writer.Reserve(16));
            writer.Byte((byte)status);
        }

        if (version != WithoutNodes) MembersCodec.Write(writer, state.NodesAnswer);
        if (version > WithoutUsers) MembersCodec.Write(writer, state.UsersAnswer);
        if (version > WithoutAutopilot) MembersCodec.Write(writer, state.Autopilot);
        cancellationToken.ThrowIfCancellationRequested();
        destination.Write(writer.Written);
    }

    /// <summary>Reads a snapshot.</summary>
    /// <exception cref="InvalidDataException">It is damaged, or of a newer format.</exception>
    public static MembersState Load(Stream source, ClusterFormats formats, CancellationToken cancellationToken)
    {
        byte[] all = BoundedReading.ReadToEnd(source, MaxBytes, cancellationToken) ?? throw Invalid($"it has more than {MaxBytes} bytes");
        if (!all.AsSpan().StartsWith(Magic) || all.Length == Magic.Length) throw Invalid("it does not begin with QMEM");
        byte version = all[Magic.Length];
        if (version is 0 or > Version)
            throw new InvalidDataException($"{FileFormat.Newer("The membership table's snapshot", version, Version)} Upgrade it.");
        PayloadReader reader = new(all.AsSpan(Magic.Length + 1));
        int clusterVersion = version > WithoutClusterVersion ? (int)reader.Varint(int.MaxValue) : ClusterFormats.First;
        if (clusterVersion > formats.Highest)
            throw new InvalidDataException(FileFormat.NewerCluster("The membership table's snapshot", clusterVersion, formats.Highest));
        long time = reader.Varint();
        string turn = MembersCodec.Text(ref reader);
        long until = MembersCodec.Signed(ref reader);
        MembersAnswer table = MembersCodec.Read(ref reader, all.AsMemory(Magic.Length + 1));
        MembersState state = new() { ClusterVersion = clusterVersion, TimeMs = time, Turn = turn, TurnUntilMs = until, Version = table.Version, Etag = table.Etag };
        foreach (MembersRow row in table.Rows)
        {
            if (reader.Failed || row.Silo.Length == 0 || state.Rows.ContainsKey(row.Silo)) throw Invalid("a row makes no sense");
            state = state with { Rows = state.Rows.Add(row.Silo, row) };
        }

        int count = (int)reader.Varint(MembersLimits.MaxRemembered);
        for (int i = 0; i < count; i++)
        {
            ReadOnlySpan<byte> id = reader.Raw(16);
            byte status = reader.Byte();
            if (reader.Failed || status is < (byte)MembersStatus.Done or > (byte)MembersStatus.Removed) throw Invalid("a request makes no sense");
            state = state.Remember(new Guid(id), (MembersStatus)status);
        }

        if (version != WithoutNodes) state = Add(state, MembersCodec.ReadNodes(ref reader));
        if (version > WithoutUsers) state = Add(state, MembersCodec.ReadUsers(ref reader, all.AsMemory(Magic.Length + 1)));
        if (version > WithoutAutopilot)
            state = state with { Autopilot = MembersCodec.ReadAutopilot(ref reader, all.AsMemory(Magic.Length + 1)) };
        return reader.AtEnd ? state : throw Invalid("it is too short or too long");
    }

    private static MembersState Add(MembersState state, NodesAnswer nodes)
    {
        state = state with { NodesVersion = nodes.Version, RemovedNodes = state.RemovedNodes.Union(nodes.Removed) };
        foreach (MemberNode node in nodes.Nodes)
        {
            if (node.Name.Length == 0 || state.Nodes.ContainsKey(node.Name) || state.RemovedNodes.Contains(node.Name)) throw Invalid("a node makes no sense");
            state = state with { Nodes = state.Nodes.Add(node.Name, node) };
        }

        return state;
    }

    private static MembersState Add(MembersState state, UsersAnswer users)
    {
        state = state with { UsersVersion = users.Version, Secret = users.Secret };
        foreach (ClusterUser user in users.Users)
        {
            if (user.Name.Length == 0 || state.Users.ContainsKey(user.Name)) throw Invalid("a user makes no sense");
            state = state with { Users = state.Users.Add(user.Name, user) };
        }

        return state;
    }

    private static InvalidDataException Invalid(string what) => new($"The membership table's snapshot is damaged: {what}.");
}
