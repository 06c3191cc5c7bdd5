using Quorleans.Clerk;
using Quorleans.Grains.Raft;

namespace Quorleans.Hosting;

/// <summary>
/// The store of an application's silo. Without any setting the process is a cluster of one node, with its data in <c>./quorleans</c>. Bound from the section
/// <c>Orleans:Quorleans</c> of the configuration; code that sets an option wins.
/// </summary>
public sealed class QuorleansOptions
{
    /// <summary>The section of the configuration.</summary>
    public const string Section = "Orleans:Quorleans";

    private const string DefaultDirectory = "quorleans";
    private const int DefaultPort = 11115;
    private string? _dataDirectory;
    private int? _port;

    /// <summary>The folder for data, with a folder for each node in it. A relative path begins at the application's content root. Default: <c>quorleans</c>.</summary>
    public string DataDirectory
    {
        get => _dataDirectory ?? DefaultDirectory;
        set
        {
            // .NET's binder also sets the options that the configuration does not have, to their own values.
            if (value != DataDirectory) _dataDirectory = value;
        }
    }

    /// <summary>
    /// The hosts of the nodes that store data, in the same order in all processes: an IP address or a DNS name, and a port when it differs from <see cref="Port"/>. The nodes are
    /// called n1, n2, n3 and so on. A process on another host asks them for the whole list, and joins as with <see cref="Join"/>.
    /// Default: none.
    /// </summary>
    public IList<string> Nodes { get; } = [];

    /// <summary>
    /// The address of a running node of the cluster to join, or several with commas: an IP address or a DNS name, and a port if it is
    /// not <see cref="Port"/>. A process that stores data needs the <see cref="Secret"/>. It registers itself as a new node, and never
    /// creates a store. Default: null.
    /// </summary>
    public string? Join { get; set; }

    /// <summary>
    /// The IP address or DNS name by which other nodes reach this one. Set a DNS name if the IP addresses of several nodes may change at
    /// once. A host of <see cref="Nodes"/> must be written as it is there. It has an effect only with <see cref="Secret"/>, and none with
    /// <see cref="ClusterFile"/>. Default: the silo's <c>AdvertisedIPAddress</c>.
    /// </summary>
    public string? Address { get; set; }

    /// <summary>
    /// A cluster's configuration file, <c>cluster.json</c>, instead of <see cref="Nodes"/>. A relative path begins at the application's
    /// content root. Default: null.
    /// </summary>
    public string? ClusterFile { get; set; }

    /// <summary>
    /// The secret that all silos and clients of the application share; <c>quorleans secret new</c> makes one. It gives mutual TLS to the
    /// store's ports, and to Orleans' silo and gateway ports unless the application calls <c>UseTls</c>. It has 43 characters or more.
    /// During a rotation, list several with commas: the first one signs, and all are accepted. Default: null, no TLS.
    /// </summary>
    public string? Secret { get; set; }

    /// <summary>
    /// A file with the <see cref="Secret"/>, instead of that option; during a rotation it has one on each line. It is read once, at the
    /// start. A relative path begins at the application's content root. A secret that is plainly not random is refused. Default: null.
    /// </summary>
    public string? SecretFile { get; set; }

    /// <summary>How strictly a process with a <see cref="Secret"/> uses TLS. Default: <see cref="TlsMode.Require"/>.</summary>
    public TlsMode TlsMode { get; set; }

    /// <summary>
    /// How this node sends Raft's messages. Nodes may differ. Default: <see cref="RaftTransport.GrainCalls"/>, unless
    /// <see cref="ClusterFile"/> selects <see cref="RaftTransport.Direct"/>.
    /// </summary>
    public RaftTransport RaftTransport { get; set; }

    /// <summary>
    /// Whether a leader answers reads without a round trip, while a majority has recently promised to elect no other. Reads then stay
    /// linearizable only if each node's monotonic clock runs within 10 % of the true rate. Set it on all nodes. Default: false.
    /// </summary>
    public bool LeaseReads { get; set; }

    /// <summary>
    /// Which of the nodes this process is, such as <c>n1</c>. Default: the listed one at an address of this machine. Without a list, the
    /// first one in <see cref="DataDirectory"/> that has no process, or a new one.
    /// </summary>
    public string? Node { get; set; }

    /// <summary>
    /// Whether this process may create a store if its folder is empty and it finds none. With false, it waits for a node that has the
    /// store, or fails if none can reach it. Set it to false after the first start of a cluster. Default: true.
    /// </summary>
    public bool MayCreateStore { get; set; } = true;

    /// <summary>Whether this process hosts a node. False for silos that only compute. Default: true.</summary>
    public bool StoresData { get; set; } = true;

    /// <summary>
    /// The TCP port between nodes. Without a list of nodes, further processes on a machine add 10, 20 and so on, and other machines reach
    /// the port only if <see cref="Secret"/> is set. Default: 11115.
    /// </summary>
    public int Port
    {
        get => _port ?? DefaultPort;
        set
        {
            if (value != Port) _port = value;
        }
    }

    /// <summary>
    /// How many threads the process's thread pool starts without delay, beyond one for each processor. Grains that block their threads, against Orleans' rules, otherwise hold up
    /// heartbeats between nodes until the pool has grown, and another node takes the lead. Used only in a cluster of several nodes. 0: the pool stays as it is. Default: 16.
    /// </summary>
    public int SpareThreads { get; set; } = 16;

    /// <summary>
    /// The memory for the node's cache, tables and logs in bytes, from 16 MiB to the heap's limit. If the data that must stay in memory,
    /// such as keys that expire, reaches three quarters of it, writes that add more fail with <see cref="ClerkError.MemoryFull"/>.
    /// Default: that of the <see cref="ClusterFile"/>, or 40 % of the heap's limit.
    /// </summary>
    public long? MemoryBudgetBytes { get; set; }

    /// <summary>
    /// Another cluster that stores the data of this application, by its gateways; see <see cref="Connect"/>. Default: null, the application's own silos store it.
    /// </summary>
    public ClerkConnectionOptions? Connection { get; set; }

    /// <summary>Scheduled backups, which silos with a node take. They are on if <see cref="BackupOptions.Folder"/> is set.</summary>
    public BackupOptions Backup { get; } = new();

    /// <summary>
    /// The place of a continuous backup, from which any second can be restored: a folder that all nodes share, <c>s3://BUCKET/PREFIX</c>
    /// with the package Quorleans.Archive.S3, or the URL of an Azure container with Quorleans.Archive.Azure. Default: null, no archive.
    /// </summary>
    public string? Archive { get; set; }

    /// <summary>The time for which the <see cref="Archive"/> keeps restore points, one hour to ten years. Default: seven days.</summary>
    public TimeSpan ArchiveRetention { get; set; } = ArchiveOptions.DefaultRetention;

    /// <summary>
    /// A secret that encrypts the <see cref="Archive"/>; <c>quorleans secret new</c> makes one. Without it nothing can be restored. To
    /// change it, list several with commas: the first one encrypts, and all decrypt. Default: null, for the environment variable
    /// <c>QUORLEANS_ARCHIVE_KEY</c>; without that, no encryption.
    /// </summary>
    public string? ArchiveKey { get; set; }

    /// <summary>
    /// Whether writes slow down to the rate of the <see cref="Archive"/> when the changes that wait for it near their limit. If it cannot
    /// be written, they fail as <c>Busy</c> at that limit. Default: false, the store drops the oldest changes, and the archive gets a gap.
    /// </summary>
    public bool ArchiveBackpressure { get; set; }

    /// <summary>
    /// The autopilot, which repairs, grows and balances the cluster. Without a change, those of a <see cref="ClusterFile"/> apply.
    /// </summary>
    public AutopilotOptions Autopilot { get; } = new();

    /// <summary>
    /// The longest time for which a stopping host goes on serving, until the autopilot grants its stop because every group keeps its
    /// majority. <c>HostOptions.ShutdownTimeout</c> begins at the grant, so the supervisor must allow the sum before it kills the process.
    /// Set it on all nodes, to less than a day. Default: zero, the host stops without asking.
    /// </summary>
    public TimeSpan StopWait { get; set; }

    /// <summary>
    /// The failure domain of this node, such as a rack or an availability zone. The autopilot puts a group's voters into different zones
    /// where it can. Default: that of the <see cref="ClusterFile"/>, or none.
    /// </summary>
    public string? Zone { get; set; }

    /// <summary>How this node takes part in MapReduce jobs. Default: null, it runs no tasks.</summary>
    public MapReduceOptions? MapReduce { get; set; }

    /// <summary>Changes how the node is driven, such as Raft's timers. Default: none.</summary>
    public Func<NodeServiceOptions, NodeServiceOptions>? ConfigureNode { get; set; }

    /// <summary>Whether <see cref="DataDirectory"/> and <see cref="Port"/> are set.</summary>
    internal (bool Directory, bool Port) Sets => (_dataDirectory is not null, _port is not null);

    /// <inheritdoc cref="JoinPlan.SharesPort"/>
    internal bool SharesPort { get; set; }

    /// <summary>Whether <see cref="Secret"/> or <see cref="SecretFile"/> is set.</summary>
    internal bool HasSecret => Secret is not null || !string.IsNullOrEmpty(SecretFile);

    /// <summary>Whether an option says where other nodes are.</summary>
    internal bool NamesCluster => Nodes.Count > 0 || ClusterFile is not null || Connection is not null || !string.IsNullOrEmpty(Join);

    /// <summary>The options as the code alone sets them, if only the host's configuration has the section; otherwise null.</summary>
    internal QuorleansOptions? WithoutSection { get; set; }

    /// <summary>Whether the configuration was read. False for <see cref="WithoutSection"/>, which must claim no node.</summary>
    internal bool HasSection { get; set; }

    /// <summary>Uses a cluster of its own as a database: the silos of this application host no nodes.</summary>
    /// <param name="gateways">Gateways of that cluster, such as <c>kv1:30001</c>. One that is up is enough.</param>
    public void Connect(params string[] gateways)
    {
        ArgumentNullException.ThrowIfNull(gateways);
        Connection ??= new ClerkConnectionOptions();
        foreach (string gateway in gateways) Connection.Gateways.Add(gateway);
    }

    /// <inheritdoc cref="ClusterSecret.FromOptions"/>
    internal ClusterSecret? ReadSecret(string root) => ClusterSecret.FromOptions(Secret, SecretFile, root, $"The option {Section}:");
}
