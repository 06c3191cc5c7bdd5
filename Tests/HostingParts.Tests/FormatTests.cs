using System.Buffers.Binary;
using System.Globalization;
using System.Net;
using System.Text;
using Microsoft.Extensions.Logging.Abstractions;
using Quorleans.Grains.Raft;
using Quorleans.GrainInterfaces;
using Quorleans.Hosting;
using Quorleans.KeyValue;
using Quorleans.KeyValue.Members;
using Quorleans.Raft;
using Quorleans.Raft.Node;
using Quorleans.Raft.Storage;
using Quorleans.Tests.Shared;

namespace Quorleans.HostingParts.Tests;

/// <summary>
/// A node's whole data directory as each cluster version wrote it (<c>testdata/node-v1</c> and later): a snapshot, the log after it, free segments, and four JSON files. Every later
/// program must open it and find everything that was acknowledged. <c>QUORLEANS_WRITE_FIXTURES=1</c> writes the directory of the newest version if it is missing. Existing ones never change.
/// </summary>
public sealed class FormatTests : IDisposable
{
    private const int Keys = 400;
    private static readonly Guid Cluster = new("00000000-0000-0000-0000-0000000000c1");
    private static readonly byte[] AutopilotRecord = "Paused * *\n"u8.ToArray();

    // The first silo's fence is in the snapshot, and the second one's in the log.
    private static readonly byte[] Fenced = [0xd1, 0xd2];
    private readonly string _folder = Directory.CreateTempSubdirectory("quorleans-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Theory, Slow]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    [InlineData(4)]
    [InlineData(5)]
    [InlineData(6)]
    [InlineData(7)]
    [InlineData(8)]
    public async Task ADirectoryOfAnEarlierVersion_IsOpened_WithAllThatIsInIt(int version)
    {
        string fixture = Path.Combine(TestData(), $"node-v{version}");
        if (version == ClusterFormats.Newest && Environment.GetEnvironmentVariable("QUORLEANS_WRITE_FIXTURES") == "1" && !Directory.Exists(fixture)) await WriteAsync(fixture);
        string data = Copy(fixture);
        NodesAnswer nodes = NodesFile.Read(data);
        Assert.Equal((2, "n4", "n3"), (nodes.Version, Assert.Single(nodes.Nodes).Name, Assert.Single(nodes.Removed)));
        await using (NodeService service = await OpenAsync(data))
        {
            await HoldsAllAsync(service);
            if (version >= 2) Assert.Equal("ann", Assert.Single(MembersCodec.ReadUsers((await service.SubmitAsync(GroupNames.Members, new SubmitRequest(0, true, MembersCodec.ReadUsers()))).Result).Users).Name);
            if (version >= 3) await OpenTransactions.FinishAsync(service);
            if (version >= 4)
            {
                Assert.NotEmpty(Directory.GetFiles(fixture, "run-g1-*"));
                SubmitReply read = await service.SubmitAsync(GroupNames.Members, new SubmitRequest(0, true, MembersCodec.ReadAutopilot()));
                Assert.Equal(AutopilotRecord, MembersCodec.ReadAutopilot(read.Result).Record.ToArray());
            }

            if (version >= 6)
            {
                foreach (byte silo in Fenced)
                    Assert.Equal(OperationStatus.Evicted, await WriteAsSiloAsync(service, silo, OperationKind.Put));
            }

            if (version >= 7) Assert.Equal(Patches.Result, await GetAsync(service, "patched"));
            if (version >= 8) Assert.Equal(Enumerable.Range(0, Keys).Select(Key).Order(), (await ReadTailsAsync(service)).Order());
            if (version >= 8) Assert.Equal("event", await GetAsync(service, "{q}/r/0000000000000006"));
            await PutAsync(service, 3, "later", "more");
        }

        // The program must also read the rows that it adds.
        await using NodeService again = await OpenAsync(data);
        await HoldsAllAsync(again);
        Assert.Equal("more", await GetAsync(again, "later"));
    }

    [Fact]
    public async Task AGroupThatHasEnded_LeavesItsDataInNoMemory()
    {
        await using NodeService service = await OpenAsync(Copy(Path.Combine(TestData(), "node-v1")));
        GroupId group = new("g2", 7);
        await service.CreateGroupAsync(group, [("n1", service.NodeId)]);
        Assert.NotNull(service.FindStore(group.Name));
        await service.Raft!.EndGroupAsync(group);
        await Eventually.Holds("the store is collected", () =>
        {
            GC.Collect();
            return service.FindStore(group.Name) is null;
        });
    }

    [Theory]
    [InlineData("node.json")]
    [InlineData("cluster.json")]
    [InlineData("nodes.json")]
    [InlineData("replicas.json")]
    [InlineData("wal-")]
    [InlineData("snapshot-")]
    public async Task AFileOfANewerFormat_RefusesTheStart_NamingItAndTheFormat_AndChangesNothing(string prefix)
    {
        string data = Copy(Path.Combine(TestData(), "node-v1"));
        string file = Directory.GetFiles(data).Order(StringComparer.Ordinal).First(path => Path.GetFileName(path).StartsWith(prefix, StringComparison.Ordinal));
        RaiseFormat(file, NodeDirectory.Peek(data)!.NodeId);
        Dictionary<string, string> before = Contents(data);
        Exception refusal = await Assert.ThrowsAnyAsync<Exception>(async () =>
        {
            NodesFile.Read(data);
            await using NodeService service = await OpenAsync(data);
        });
        Assert.True(refusal is NodeDirectoryException { Error: NodeDirectoryError.NewerFormat } or ClusterException { Error: ClusterError.DataDirectory }, refusal.ToString());
        Assert.Contains($"format 9; this program knows up to {(prefix == "cluster.json" ? ClusterFormats.Newest : 1)}", refusal.Message, StringComparison.Ordinal);
        Assert.Contains(prefix == "node.json" ? data : Path.GetFileName(file), refusal.Message, StringComparison.Ordinal);
        Assert.Equal(before, Contents(data));
    }

    [Fact]
    public void ANewerListOfNodes_IsNotCalledDamaged()
    {
        File.WriteAllText(Path.Combine(_folder, "nodes.json"), """{ "formatVersion": 9, "nodes": "in another form" }""");
        Assert.Contains("has format 9; this program knows up to 1. Use the newer program", Assert.Throws<ClusterException>(() => NodesFile.Read(_folder)).Message, StringComparison.Ordinal);
    }

    // Returns the keys of the puts before the one that is patched.
    private static async Task<List<string>> ReadTailsAsync(NodeService service)
    {
        (HashSet<string> written, List<string> keys) = ([.. Enumerable.Range(0, Keys).Select(Key)], []);
        TailRequest request = new(1 << 20, [.. Enumerable.Range(0, 64).Select(static shard => (shard, 0L))]);
        for (ReadOnlyMemory<byte> answer = await service.Tails.ReadAsync(request); !answer.IsEmpty;)
        {
            for (ReadOnlyMemory<byte> records = TailPart.Take(ref answer).Records; !records.IsEmpty;)
                keys.Add(System.Text.Encoding.UTF8.GetString(TailRecord.Take(ref records).Key.Span));
        }

        return keys.FindAll(written.Contains);
    }

    private static async Task WriteAsync(string fixture)
    {
        Directory.CreateDirectory(fixture);
        Guid disk;
        using (NodeDirectory directory = NodeDirectory.Open(fixture, "n1", Cluster)) disk = directory.Identity.NodeId;
        ClusterNode self = new("n1", disk);
        ClusterFile.Write(fixture, new ClusterDescription { ClusterId = Cluster, Nodes = [self], Members = [self] });
        await using (NodeService service = await OpenAsync(fixture))
        {
            foreach (MembersCommand command in (MembersCommand[])[new AddNode(new MemberNode("n4", "10.0.0.4", 1, 2, 3, 4)), new RemoveNode("n3"), new TakeTurn("n1", 3000), new PutUser(new ClusterUser("ann", 1, new byte[48]))])
                Assert.Equal(OutcomeStatus.Ok, (await service.SubmitAsync(GroupNames.Members, new SubmitRequest(0, false, MembersCodec.Encode(command)))).Status);
            byte[] autopilot = MembersCodec.Encode(new PutAutopilot(new AutopilotEntry(0, AutopilotRecord)));
            Assert.Equal(OutcomeStatus.Ok, (await service.SubmitAsync(GroupNames.Members, new SubmitRequest(0, false, autopilot))).Status);
            await OpenTransactions.BeginAsync(service);
            await WriteAsSiloAsync(service, Fenced[0], OperationKind.Fence);
            foreach (TailCommand command in (TailCommand[])[TailCommand.Start(seed: 1, chunkBytes: 100), TailCommand.Stamp(1_000)])
                await service.SubmitAsync(NodeService.StoreGroup, new SubmitRequest(0, false, command.Encode()));
            for (int i = 0; i < Keys; i++) await PutAsync(service, i + 1, Key(i), Value(i));
            await WriteAsSiloAsync(service, Fenced[1], OperationKind.Fence);
            await PutAsync(service, Keys + 1, "patched", Patches.Base);
            await WriteAsync(service, Keys + 2, new(OperationKind.Patch, "patched"u8.ToArray(), Patches.Bytes));
            await EnqueueAsync(service, Keys + 3);
            foreach (TailCommand command in (TailCommand[])[TailCommand.Stamp(2_000), TailCommand.Trim(new long[64])])
                await service.SubmitAsync(NodeService.StoreGroup, new SubmitRequest(0, false, command.Encode()));
            NodesFile.Write(fixture, service.Nodes!);
        }

        foreach (string file in (string[])["node.lock", "node.pid"]) File.Delete(Path.Combine(fixture, file));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Start_WithoutItsLog_IsRefused_AndKeepsTheData(bool losesLedger)
    {
        string data = Copy(Path.Combine(TestData(), "node-v4")), aside = Directory.CreateDirectory(Path.Combine(data, "aside")).FullName;
        string[] lost = [.. Directory.GetFiles(data, "wal-*"), .. losesLedger ? Directory.GetFiles(data, "replicas.json") : []];
        foreach (string file in lost) File.Move(file, Path.Combine(aside, Path.GetFileName(file)));
        for (int start = 0; start < 2; start++)
        {
            NodeServiceOptions options = new() { Node = "n1", DataDirectory = data, LogSegmentBytes = 16 << 10 };
            await using NodeService refused =
                await NodeService.OpenAsync(options, ClusterFile.Read(data)!, new NoTransport(), NullLogger.Instance);
            Assert.Contains("has lost its log", refused.Problem, StringComparison.Ordinal);
        }

        foreach (string file in Directory.GetFiles(data, "wal-*")) File.Delete(file);
        foreach (string file in lost) File.Move(Path.Combine(aside, Path.GetFileName(file)), file);
        await using NodeService service = await OpenAsync(data);
        await HoldsAllAsync(service);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Start_WithoutTheLogOfALaterGroup_IsRefused_AndKeepsTheRuns(bool losesLedger)
    {
        string data = Path.Combine(_folder, "n4"), run = Path.Combine(data, "run-g2-0000000000000001");
        ClusterNode founder = new("n1", Guid.NewGuid());
        ClusterDescription description = new() { ClusterId = Cluster, Nodes = [founder], Members = [founder] };
        await using (NodeService service = await StartAsync())
            await service.CreateGroupAsync(new GroupId("g2", 7), [("n4", service.NodeId)]);
        await using (NodeService whole = await StartAsync()) Assert.Null(whole.Problem);

        await File.WriteAllTextAsync(run, "the only copy", TestContext.Current.CancellationToken);
        foreach (string file in Directory.GetFiles(data, "wal-*")) File.Delete(file);
        if (losesLedger) File.Delete(Path.Combine(data, ReplicaLedger.FileName));
        for (int start = 0; start < 2; start++)
        {
            await using NodeService refused = await StartAsync();
            Assert.True(File.Exists(run));
            Assert.Contains("has lost its log", refused.Problem, StringComparison.Ordinal);
        }

        if (losesLedger) return;

        // The background loops have subscribed while the node had no replicas.
        await using NodeService cleared = await StartAsync();
        TaskCompletionSource woken = new(TaskCreationOptions.RunContinuationsAsynchronously);
        cleared.OnClusterChange(() => woken.TrySetResult());
        Assert.Null(await cleared.ClearAsync((await cleared.DescribeNodeAsync()).Damage));
        await cleared.CreateGroupAsync(new GroupId("g3", 8), [("n4", cleared.NodeId)]);
        await woken.Task.WaitAsync(Eventually.Timeout, TestContext.Current.CancellationToken);

        Task<NodeService> StartAsync() => NodeService.OpenAsync(
            new NodeServiceOptions { Node = "n4", DataDirectory = data, LogSegmentBytes = 16 << 10 },
            description, new NoTransport(), NullLogger.Instance);
    }

    [Theory]
    [InlineData(long.MaxValue, true)]
    [InlineData(0, false)]
    public void DamagedRuns_AreKept_OnlyIfNewReplicasFitBesideThem(long freeBytes, bool areKept)
    {
        string data = Copy(Path.Combine(TestData(), "node-v4")), aside = Path.Combine(data, DamagedFiles.Folder);
        using (NodeDirectory directory = NodeDirectory.Open(data, "n1", Cluster)) DamagedFiles.SetAside(directory, freeBytes);
        Assert.Empty(Directory.GetFiles(data, "run-*"));
        Assert.NotEmpty(Directory.GetFiles(aside, "wal-*"));
        Assert.Equal(areKept, Directory.GetFiles(aside, "run-*").Length > 0);
    }

    // Small files: a segment holds a few dozen entries, and a snapshot is taken after as many.
    private static async Task<NodeService> OpenAsync(string data)
    {
        ClusterDescription description = ClusterFile.Read(data)!;
        NodeServiceOptions options = new() { Node = "n1", DataDirectory = data, LogSegmentBytes = 16 << 10, SnapshotThresholdBytes = 20_000 };
        NodeService service = await NodeService.OpenAsync(options, description, new NoTransport(), NullLogger.Instance);
        Assert.Null(service.Problem);
        foreach (string group in (string[])[GroupNames.Members, GroupNames.Controller, NodeService.StoreGroup])
            await Eventually.Holds($"{group} has a leader", async () => await service.Raft!.GetStateAsync(group) is { Role: RaftRole.Leader } state && state.Applied == state.Commit && state.Commit.Value > 0);
        return service;
    }

    private static async Task HoldsAllAsync(NodeService service)
    {
        for (int i = 0; i < Keys; i++) Assert.Equal(Value(i), await GetAsync(service, Key(i)));
        NodesAnswer nodes = MembersCodec.ReadNodes((await service.SubmitAsync(GroupNames.Members, new SubmitRequest(0, true, MembersCodec.ReadNodes()))).Result.Span);
        Assert.Equal(["n4"], nodes.Nodes.Select(static node => node.Name));
        Assert.Equal(["n3"], nodes.Removed);

        // The writer's session was recovered, too: a repeated request gets its old answer and has no further effect.
        await PutAsync(service, Keys, Key(Keys - 1), "a retry, which must not count");
        Assert.Equal(Value(Keys - 1), await GetAsync(service, Key(Keys - 1)));
    }

    private static Task PutAsync(NodeService service, long sequence, string key, string value) =>
        WriteAsync(service, sequence, new(OperationKind.Put, Encoding.UTF8.GetBytes(key), Encoding.UTF8.GetBytes(value)));

    private static async Task EnqueueAsync(NodeService service, long sequence)
    {
        await PutAsync(service, sequence, "{q}/head/state", "open");
        await PutAsync(service, sequence + 1, "{q}/head/tail", "0000000000000005");
        PayloadWriter route = QueueRoute.Begin(time: 0, "{q}/"u8, previous: default);
        QueueRoute.Add(route, gap: 0, length: 5, events: 1, "s"u8);
        TransactionStep[] steps = [new(OperationKind.Put, "entry"u8.ToArray(), "event"u8.ToArray()) { Route = route.ToArray() }];
        byte[] transaction = GroupTransaction.Encode(TransactionCodec.Encode([], steps, []), steps);
        await WriteAsync(service, sequence + 2, new(OperationKind.GroupTransaction, steps[0].Key, transaction));
    }

    private static async Task WriteAsync(NodeService service, long sequence, TransactionStep step)
    {
        WriteBatchBuilder batch = new(KeyValueLimits.Default);
        // The later writer is another one: a number that was used before would be taken for a retry.
        batch.Begin(new ClientId(step.Key.Span.SequenceEqual("later"u8) ? 2 : (UInt128)1));
        Assert.True(batch.TryAdd(new WriteOperation
        {
            Kind = step.Kind, Sequence = sequence, DeadlineMs = long.MaxValue / 2, Key = step.Key, Value = step.Value,
        }));
        SubmitReply reply = await service.SubmitAsync(NodeService.StoreGroup, new SubmitRequest(0, false, batch.ToArray()));
        Assert.True(reply.Status == OutcomeStatus.Ok, reply.Error);
    }

    // The value is the silo's id, so a fence is the silo's own.
    private static async Task<OperationStatus> WriteAsSiloAsync(NodeService service, byte silo, OperationKind kind)
    {
        byte[] id = [0, 0, 0, 0, 0, 0, 0, silo];
        WriteBatchBuilder batch = new(KeyValueLimits.Default);
        batch.Begin(new ClientId(new UInt128(silo, 1)));
        Assert.True(batch.TryAdd(new WriteOperation { Kind = kind, Sequence = 1, Key = "fenced"u8.ToArray(), Value = id }));
        SubmitReply reply = await service.SubmitAsync(NodeService.StoreGroup, new SubmitRequest(0, false, batch.ToArray()));
        ResultBatchReader reader = new(reply.Result);
        Assert.True(reader.TryRead(out OperationResult result), reply.Error);
        return result.Status;
    }

    private static async Task<string> GetAsync(NodeService service, string key)
    {
        ReadBatchBuilder batch = new(KeyValueLimits.Default);
        batch.Begin();
        Assert.True(batch.TryAdd(ReadOperation.Get(Encoding.UTF8.GetBytes(key))));
        SubmitReply reply = await service.SubmitAsync(NodeService.StoreGroup, new SubmitRequest(0, true, batch.ToArray()));
        Assert.True(reply.Status == OutcomeStatus.Ok, reply.Error);
        ResultBatchReader reader = new(reply.Result);
        Assert.True(reader.TryRead(out OperationResult result));
        return Encoding.UTF8.GetString(result.Value.Span);
    }

    private static string Key(int i) => string.Create(CultureInfo.InvariantCulture, $"key {i}");

    private static string Value(int i) => string.Create(CultureInfo.InvariantCulture, $"value {i} {new string('x', i % 90)}");

    private static void RaiseFormat(string file, Guid nodeId)
    {
        byte[] bytes = File.ReadAllBytes(file);
        switch (Path.GetExtension(file))
        {
            case ".log":
                BinaryPrimitives.WriteUInt16LittleEndian(bytes.AsSpan(4), 9);
                BinaryPrimitives.WriteUInt32LittleEndian(bytes.AsSpan(56), Crc32C.Update(LogSalt.From(nodeId).Seed, bytes.AsSpan(0, 56)));
                break;
            case ".snap":
                BinaryPrimitives.WriteUInt16LittleEndian(bytes.AsSpan(4), 9);
                bytes[12] ^= 1; // another beginning of the checksum
                break;
            default:
                string text = Encoding.UTF8.GetString(bytes).Replace("\"formatVersion\": 1", "\"formatVersion\": 9", StringComparison.Ordinal);
                Assert.Contains("\"formatVersion\": 9", text, StringComparison.Ordinal);
                bytes = Encoding.UTF8.GetBytes(text);
                if (Path.GetFileName(file) == ReplicaLedger.FileName) bytes = Summed(bytes[..^10]);
                break;
        }

        File.WriteAllBytes(file, bytes);
    }

    private static byte[] Summed(byte[] text) => [.. text, .. Encoding.ASCII.GetBytes(string.Create(CultureInfo.InvariantCulture, $"\n{Crc32C.Update(uint.MaxValue, text):X8}\n"))];

    private static Dictionary<string, string> Contents(string data) =>
        Directory.GetFiles(data).Where(static file => !Path.GetFileName(file).StartsWith("node.", StringComparison.Ordinal)).ToDictionary(static file => file, static file => Convert.ToHexString(System.Security.Cryptography.SHA256.HashData(File.ReadAllBytes(file))));

    private string Copy(string fixture)
    {
        string data = Path.Combine(_folder, "n1");
        Directory.CreateDirectory(data);
        foreach (string file in Directory.GetFiles(fixture)) File.Copy(file, Path.Combine(data, Path.GetFileName(file)));
        return data;
    }

    internal static string TestData()
    {
        for (DirectoryInfo? folder = new(AppContext.BaseDirectory); folder is not null; folder = folder.Parent)
        {
            string candidate = Path.Combine(folder.FullName, "testdata");
            if (Directory.Exists(candidate)) return candidate;
        }

        throw new DirectoryNotFoundException($"No folder testdata at or above {AppContext.BaseDirectory}.");
    }

    private sealed class NoTransport : IRaftTransport
    {
        public Task<byte[]> SendAsync(GroupId group, Member to, MessageKind kind, byte[] frame) => Task.FromException<byte[]>(new WebException("nobody else is here"));

        public Task<byte[][]> SendBatchAsync(string node, GroupFrame[] frames) => Task.FromException<byte[][]>(new WebException("nobody else is here"));
    }
}
