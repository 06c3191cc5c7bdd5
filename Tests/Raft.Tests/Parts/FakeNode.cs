using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using Quorleans.Raft.Node;

namespace Quorleans.Raft.Tests.Parts;

/// <summary>Stands in for the node around a replica's parts. Work for other threads waits until the test runs it.</summary>
internal sealed class FakeNode : INodeSpace, IBackgroundIo, IPeerSender
{
    internal static readonly GroupId Group = new("g1", 1);

    private readonly Queue<Func<Completion>> _work = new();

    internal FakeNode(int voters)
    {
        Members = Membership.Initial([.. Enumerable.Range(1, voters).Select(static number => ($"n{number}", Guid.NewGuid()))]);
        Options = new RaftNodeOptions
        {
            ClusterId = Guid.NewGuid(), Node = "n1", NodeId = Members.Voters[0].NodeId, Time = new FakeTimeProvider(),
        };
        Core = new RaftCore(Options.Raft, Group, Members.Voters[0].Id, new RaftRestore { InitialMembership = Members }, seed: 1);
        (Clock, Memory, Health) = (new(Options.Raft, Options.Time), new(Options), new(Core, Options.Node));
        Meter = new DiskMeter(Core, disk: null, Health, Memory);
    }

    public long AvailableBytes => 1L << 40;

    public long ReservedBytes => 0;

    public bool IsLogFull => false;

    public bool HasLittleSpace => LacksReserve;

    public bool IsShortOfSpace => LacksReserve;

    public bool WantsSpace => LacksReserve;

    public bool MakesSpace { get; set; }

    public string DiskFullMessage => "The disk is full.";

    internal bool LacksReserve { get; set; }

    internal Membership Members { get; }

    internal RaftNodeOptions Options { get; }

    internal RaftCore Core { get; }

    internal TurnClock Clock { get; }

    internal NodeMemory Memory { get; }

    internal NodeJobs Jobs { get; } = new();

    internal ReplicaHealth Health { get; }

    internal DiskMeter Meter { get; }

    internal ReplicaLogger Logger { get; } = new(NullLogger.Instance, Group, "n1");

    internal List<RaftMessage> Sent { get; } = [];

    internal bool HasWork => _work.Count > 0;

    public long Measure() => AvailableBytes;

    public void UpdateReserve() { }

    public bool StillLacksReserve() => LacksReserve;

    public long LargestCheckpoint() => 0;

    public void Send(RaftMessage request) => Sent.Add(request);

    public void DeleteAside(Action delete) => delete();

    public void RunMerge(Func<CancellationToken, Completion> work, Func<Exception, Completion> failed) => RunAside(work, failed);

    public void RunAside(Func<CancellationToken, Completion> work, Func<Exception, Completion> failed, bool writes = true) =>
        _work.Enqueue(() =>
        {
            try
            {
                return work(CancellationToken.None);
            }
            catch (Exception e)
            {
                return failed(e);
            }
        });

    /// <summary>Runs the oldest work, and returns its completion.</summary>
    internal Completion Work() => _work.Dequeue()();

    /// <summary>A message from another voter; 1 is the second one.</summary>
    internal RaftMessage From(int voter, MessageKind kind, Term term = default) =>
        new() { Kind = kind, From = Members.Voters[voter].Id, To = Core.Self, Term = term };
}

/// <summary>The address of requests that no replica receives.</summary>
internal sealed class FakePort(FakeNode node)
    : ReplicaPort(node.Options, FakeNode.Group, node.Core.Self, new Node.ListMachine(), new Admission(1000, 1 << 20, node: null));
